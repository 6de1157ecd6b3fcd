"""Small edits of a student's code, such as `>` for `>=`, another field, or a deleted statement.

Such an edit can make a typical slip, and can also undo one. So `diagnosis.py` uses edits to find the line of a mistake,
and the tests of the check use them to turn correct solutions into wrong ones.

Each edit has a rank from 0 to 4. Edits with a low rank are tried first.
"""

import ast
from collections.abc import Iterator
from contextlib import contextmanager
from copy import copy
from typing import Any, Final

from tfraft.support.record import record

_OPERATORS: Final[tuple[tuple[type[Any], ...], ...]] = (
    (ast.Lt, ast.LtE, ast.Gt, ast.GtE, ast.Eq, ast.NotEq),
    (ast.In, ast.NotIn),
    (ast.Is, ast.IsNot),
    (ast.And, ast.Or),
    (ast.Add, ast.Sub),
    (ast.BitAnd, ast.BitOr, ast.BitXor, ast.Sub),
)
"""Families of operators that can be mixed up."""
_ROLES: Final = ("follower", "candidate", "leader")
_INDEXES: Final = (
    "me.commit_index",
    "me.last_log_index",
    "me.snapshot_index",
    ".last_log_index",
    ".prev_log_index",
    ".leader_commit",
    ".match_index",
    ".last_index",
)
_FIELDS: Final = (
    _INDEXES,
    ("me.current_term", "me.last_log_term", ".term", ".last_log_term", ".prev_log_term", ".last_term"),
    ("me.server_id", ".server_id", ".candidate_id"),
    ("me.next_index", "me.match_index"),
    ("me.state", ".state"),
)
"""Families of fields that can be mixed up. A field that begins with a dot belongs to the message."""
_MESSAGES: Final = {
    "on_request_vote": ("term", "candidate_id", "last_log_index", "last_log_term"),
    "on_request_vote_reply": ("term", "server_id"),
    "on_append_entries": ("term", "prev_log_index", "prev_log_term", "leader_commit"),
    "on_append_entries_reply": ("server_id", "match_index"),
    "on_install_snapshot": ("last_index", "last_term", "state"),
}
"""For each function of the student, the fields of the message that it gets."""


@record
class CodeEdit:
    """Sets `field` of `node` to `value`.

    If the edit fixes the code, `line` is probably the cause. The lower `rank` is, the more likely."""

    line: int
    rank: int
    node: ast.AST
    field: str
    value: Any

    @contextmanager
    def applied(self) -> Iterator[None]:
        """Change the syntax tree for the duration of a block."""
        old = getattr(self.node, self.field)
        setattr(self.node, self.field, self.value)
        try:
            yield
        finally:
            setattr(self.node, self.field, old)


def edits_of(tree: ast.Module, fields_of_me: set[str]) -> Iterator[CodeEdit]:
    """All edits of the functions in a file whose `me` has these fields."""
    functions = [node for node in ast.walk(tree) if isinstance(node, ast.FunctionDef)]
    for function in functions:
        fields = _fields_in(function, fields_of_me)
        for node in (node for statement in function.body for node in ast.walk(statement)):
            yield from _edits_below(node, fields)
        yield from _edits_of_block(function, "body")


def _edits_below(node: ast.AST, fields: list[list[ast.expr]]) -> Iterator[CodeEdit]:
    for name, value in ast.iter_fields(node):
        if isinstance(value, ast.expr):
            for rank, new in _replacements(value, fields, is_test=name == "test", is_number=_holds_number(node, name)):
                yield CodeEdit(value.lineno, rank, node, name, _placed(new, value))
        elif isinstance(value, list) and value and isinstance(value[0], ast.stmt):
            yield from _edits_of_block(node, name)
        elif isinstance(value, list):
            for position, old in enumerate(value):
                before = value[:position]
                after = value[position + 1 :]
                for rank, new in _replacements(old, fields, is_test=False, is_number=_holds_number(node, name)):
                    yield CodeEdit(old.lineno, rank, node, name, [*before, _placed(new, old), *after])
    if isinstance(node, ast.AugAssign):
        for operator in _others(node.op):
            yield CodeEdit(node.lineno, 1, node, "op", operator)


def _edits_of_block(node: ast.AST, name: str) -> Iterator[CodeEdit]:
    """The edits that fix, delete or move a statement in the block `name` of a node."""
    block: list[ast.stmt] = getattr(node, name)
    for position, statement in enumerate(block):
        line = statement.lineno
        before = block[:position]
        after = block[position + 1 :]
        match statement:
            case ast.Pass() | ast.Expr(value=ast.Constant()):
                continue
            # `me.x == y` instead of `me.x = y`.
            case ast.Expr(value=ast.Compare(left=ast.Attribute(value=owner, attr=field), comparators=[value])):
                assignment = ast.Assign([ast.Attribute(owner, field, ast.Store())], value)
                yield CodeEdit(line, 0, node, name, [*before, _placed(assignment, statement), *after])
            # A method without the parentheses of a call.
            case ast.Expr(value=ast.Attribute() as method):
                yield CodeEdit(line, 0, statement, "value", _placed(ast.Call(method, [], []), method))
        # If it helps to remove a whole `if`, or all that is in it, the condition is the more likely cause.
        is_simple = not hasattr(statement, "body") and len(block) > 1
        yield CodeEdit(line, 0 if is_simple else 4, node, name, [*before, _placed(ast.Pass(), statement), *after])
        if isinstance(statement, ast.Break | ast.Continue):
            other = ast.Continue() if isinstance(statement, ast.Break) else ast.Break()
            yield CodeEdit(line, 1, node, name, [*before, _placed(other, statement), *after])
        # Move the statement down by up to four statements, but not past a `return`.
        for distance in range(1, min(len(after), 4) + 1):
            if isinstance(after[distance - 1], ast.Return):
                break
            yield CodeEdit(line, 3, node, name, [*before, *after[:distance], statement, *after[distance:]])
        if isinstance(statement, ast.Expr) and not after:
            yield CodeEdit(line, 3, node, name, [*before, _placed(ast.Return(statement.value), statement)])


def _replacements(
    node: object, fields: list[list[ast.expr]], *, is_test: bool, is_number: bool
) -> Iterator[tuple[int, ast.expr]]:
    """The expressions that could replace this one, each with its rank."""
    if not isinstance(node, ast.expr) or not isinstance(getattr(node, "ctx", ast.Load()), ast.Load):
        return
    match node:
        case ast.Compare(ops=[operator]):
            yield from ((1, ast.Compare(node.left, [other], node.comparators)) for other in _others(operator))
        case ast.BoolOp(op=operator, values=values):
            yield from ((1, ast.BoolOp(other, values)) for other in _others(operator))
            for position in range(len(values)):
                rest = [*values[:position], *values[position + 1 :]]
                yield 1, ast.BoolOp(operator, rest) if len(rest) > 1 else rest[0]
        case ast.BinOp(left=left, op=operator, right=right):
            yield 1, left
            yield 1, right
            yield from ((1, ast.BinOp(left, other, right)) for other in _others(operator))
        case ast.UnaryOp(op=ast.Not(), operand=operand):
            yield 1, operand
        case ast.Call(func=ast.Name(id="min" | "max" as name), args=[_, _] as args):
            opposite = "max" if name == "min" else "min"
            yield 1, ast.Call(_name(opposite), args, [])
            yield from ((1, argument) for argument in args)
        case ast.Constant(value=bool(value)):
            yield 1, ast.Constant(not value)
        case ast.Constant(value=int(value)):
            yield from ((1, ast.Constant(value + step)) for step in (1, -1))
        case ast.Constant(value=str(value)) if value in _ROLES:
            yield from ((1, ast.Constant(role)) for role in _ROLES if role != value)
        case ast.Attribute() | ast.Name():
            text = ast.unparse(node)
            for family in fields:
                others = [field for field in family if ast.unparse(field) != text]
                if len(others) < len(family):  # The node is a member of this family.
                    yield from ((2, copy(other)) for other in others)
    if is_test and not isinstance(node, ast.Compare | ast.UnaryOp):
        yield 2, ast.UnaryOp(ast.Not(), node)
    if is_number and _may_be_number(node):
        rank = 4 if isinstance(node, ast.Name) else 3  # The line that has computed the variable comes first.
        yield from ((rank, ast.BinOp(node, operator, ast.Constant(1))) for operator in (ast.Add(), ast.Sub()))
    # A set of votes that lacks the server's own vote.
    if isinstance(node, ast.SetComp) or (isinstance(node, ast.Call) and ast.unparse(node) == "set()"):
        yield 0, ast.BinOp(node, ast.BitOr(), ast.Set([ast.Attribute(_name("me"), "server_id", ast.Load())]))


def _fields_in(function: ast.FunctionDef, fields_of_me: set[str]) -> list[list[ast.expr]]:
    """The families of fields that a function can use. Variables with "index" in their names count as indexes."""
    parameters = [argument.arg for argument in function.args.args]
    me = parameters[0] if parameters else ""
    message = parameters[1] if len(parameters) > 1 else ""
    used = [node for node in ast.walk(function) if isinstance(node, ast.Attribute)]
    of_message = set(_MESSAGES.get(function.name, ()))
    of_message.update(node.attr for node in used if getattr(node.value, "id", "") == message)
    families: list[list[ast.expr]] = []
    for family in _FIELDS:
        fields: list[ast.expr] = []
        for text in family:
            prefix, _, name = text.partition(".")
            owner = me if prefix else message
            available = fields_of_me if prefix else of_message
            if owner and name in available:
                fields.append(ast.Attribute(_name(owner), name, ast.Load()))
        families.append(fields)
    variables = {node.id for node in ast.walk(function) if isinstance(node, ast.Name) and "index" in node.id}
    variables |= {name for name in parameters if "index" in name}
    families[0] += map(_name, sorted(variables))
    return families


def _holds_number(node: ast.AST, field: str) -> bool:
    """Whether this field of a node can hold an expression whose value is a number."""
    if isinstance(node, ast.Attribute | ast.Expr | ast.BoolOp | ast.FormattedValue):
        return False
    if isinstance(node, ast.Subscript) and field == "value":
        return False
    return field not in ("func", "iter", "test")


def _may_be_number(node: ast.expr) -> bool:
    match node:
        case ast.Attribute(attr=name) | ast.Subscript(value=ast.Attribute(attr=name)):
            return name.endswith(("index", "term", "commit"))
        case ast.Call(func=ast.Name(id=name)):
            return name in ("len", "sum", "min", "max")
        case ast.Name(id=name):
            return name not in ("me", "request", "reply", "entry", "saved", "server", "servers", "follower", "command")
    return False


def _others(operator: ast.AST) -> list[Any]:
    family = next((family for family in _OPERATORS if type(operator) in family), ())
    return [kind() for kind in family if kind is not type(operator)]


def _name(name: str) -> ast.Name:
    return ast.Name(name, ast.Load())


def _placed(new: Any, old: ast.AST) -> Any:
    """The new node, with the source position of the old node. A child of the old node keeps its own position."""
    if any(new is child for child in ast.iter_child_nodes(old)):
        return new
    return ast.fix_missing_locations(ast.copy_location(new, old))
