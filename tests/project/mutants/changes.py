"""Generates small changes of a program that correspond to common bugs: missing checks, off-by-one errors, swapped
operators. The tests should detect each of them."""

import ast
from collections.abc import Iterator
from typing import Final

from tfraft.support.record import record

_OTHERS: Final[dict[type[ast.cmpop], tuple[type[ast.cmpop], ...]]] = {
    ast.Lt: (ast.LtE, ast.GtE),
    ast.LtE: (ast.Lt, ast.Gt),
    ast.Gt: (ast.GtE, ast.LtE),
    ast.GtE: (ast.Gt, ast.Lt),
    ast.Eq: (ast.NotEq,),
    ast.NotEq: (ast.Eq,),
    ast.Is: (ast.IsNot,),
    ast.IsNot: (ast.Is,),
    ast.In: (ast.NotIn,),
    ast.NotIn: (ast.In,),
}


@record
class Change:
    """One change: the number and text of its line, the old and the new code, and the complete program."""

    number: int
    line: str
    before: str
    after: str
    program: ast.Module

    def __str__(self) -> str:
        return f"{self.line} | {self.before} -> {self.after}"


def changes_of(source: str) -> Iterator[Change]:
    """All changes of a program. Each `program` is only valid until the next change is requested."""
    program = ast.parse(source)
    lines = ["", *source.splitlines()]
    for parent in list(ast.walk(program)):
        for name, value in ast.iter_fields(parent):
            if name in ("annotation", "returns", "decorator_list") or isinstance(parent, ast.JoinedStr | ast.Assert):
                continue  # Type annotations and messages do not affect the behaviour.
            for place, node in enumerate(value if isinstance(value, list) else [value]):
                for other in _mistakes_for(node) if isinstance(node, ast.AST) else ():
                    _replace(parent, name, place, other)
                    number = getattr(node if hasattr(node, "lineno") else parent, "lineno", 0)
                    yield Change(number, lines[number].strip(), _text(node), _text(other), program)
                _replace(parent, name, place, node)


def _replace(parent: ast.AST, name: str, place: int, node: object) -> None:
    """Replace the node at this position of `parent`."""
    if isinstance(getattr(parent, name), list):
        getattr(parent, name)[place] = node
    else:
        setattr(parent, name, node)
    ast.fix_missing_locations(parent)


def _text(node: ast.AST) -> str:
    """The first line of the code of a node."""
    return ast.unparse(node).strip().partition("\n")[0]


def _mistakes_for(node: ast.AST) -> Iterator[ast.AST]:
    """Nodes that could have been written by mistake instead of this one."""
    match node:
        case ast.Compare(left, [operator], [right]):
            yield from (ast.Compare(left, [other()], [right]) for other in _OTHERS[type(operator)])
        case ast.BoolOp(operator, values):
            yield ast.BoolOp(ast.Or() if isinstance(operator, ast.And) else ast.And(), values)
            for missing in values:
                rest = [value for value in values if value is not missing]
                yield rest[0] if len(rest) == 1 else ast.BoolOp(operator, rest)
        case ast.BinOp(left, ast.Add(), right):
            yield ast.BinOp(left, ast.Sub(), right)
        case ast.BinOp(left, ast.Sub(), right):
            yield ast.BinOp(left, ast.Add(), right)
        case ast.UnaryOp(ast.Not(), operand):
            yield operand
        case ast.Constant(bool() as value):
            yield ast.Constant(not value)
        case ast.Constant(int() as value):
            yield ast.Constant(value + 1)
        case ast.Call(ast.Name("min" | "max" as name), args, keywords):
            yield ast.Call(ast.Name("max" if name == "min" else "min", ast.Load()), args, keywords)
        case ast.If(_, body, orelse):
            yield from (ast.If(ast.Constant(always), body, orelse) for always in (True, False))
        case ast.IfExp(_, body, orelse):
            yield from (body, orelse)
        case ast.comprehension(target, iterable, [_, *_], is_async):
            yield ast.comprehension(target, iterable, [], is_async)
        case ast.Expr(ast.Call()) | ast.AugAssign() | ast.Assign([ast.Attribute() | ast.Subscript()]):
            yield ast.Pass()
