"""Makes mutants of a whole node from its text alone. `snapshot_mutants.py` checks them.

A mutant drops a statement, swaps two, splits a save, or changes a comparison or a variable. It keeps the line numbers
of its original. Mutants are left out if the text shows that they change nothing, or only use an undefined name.
"""

import ast
import re
from dataclasses import dataclass
from itertools import combinations

KINDS = ("drop", "swap", "split", "comparison", "variable")
STORAGE = re.compile(r"snapshot|save|persist|restore|trim|base|offset|on_start|__init__")
FAMILIES = (
    re.compile(r"\w+\.(next|match)_index"),
    re.compile(r"[\w.\[']*(index|applied|base|offset|commit|previous)('\]|\((me)?\))?|end"),
    re.compile(r"[\w.\[']*term('\])?"),
    re.compile(r"[\w.]*\.(server_id|voted_for|vote)|sender|candidate|leader|follower|voter|peer"),
)
"""Variables that can be mixed up: tables of indexes, indexes, terms and servers. The first match counts."""
COPIES = re.compile(r"\.disk\[|self\.me\.current_term")
"""Variables that only repeat another one."""
OPERATORS = {
    ast.Lt: (ast.LtE, ast.NotEq),
    ast.LtE: (ast.Lt, ast.Eq),
    ast.Gt: (ast.GtE, ast.NotEq),
    ast.GtE: (ast.Gt, ast.Eq),
    ast.Eq: (ast.LtE, ast.GtE),
    ast.NotEq: (ast.Lt, ast.Gt),
}
CHANGING_METHODS = ("add", "append", "update")
JUMPS = (ast.Return, ast.Continue, ast.Break)
SPLIT_SAVE = '''

import pickle

SPLIT = {"is_on": False, "disk": None}
original_on_start = on_start


def on_start(me, saved):
    SPLIT["disk"] = pickle.dumps(saved)
    original_on_start(me, saved)


def in_two_saves(function, *arguments):
    SPLIT["is_on"] = True
    function(*arguments)
    SPLIT["is_on"] = False


def save_in_parts(me, value):
    """The first of the two saves is the previous value, in which only FIRST_PARTS are new."""
    old = pickle.loads(SPLIT["disk"]) if SPLIT["is_on"] else None
    if isinstance(old, dict):
        me.save(old | {key: value[key] for key in FIRST_PARTS})
    elif old is not None:
        me.save(tuple(value[place] if place in FIRST_PARTS else part for place, part in enumerate(old)))
    me.save(value)
    SPLIT["disk"] = pickle.dumps(value)
'''


@dataclass(frozen=True)
class Mutant:
    """`is_about_storage` says whether the edit concerns snapshots, saves or restarts."""

    name: str
    kind: str
    is_about_storage: bool
    code: str


class Original:
    """The code of a correct node, in ASCII. Variables are known by their last name, as `log` for `me.log`."""

    def __init__(self, name, code):
        self._name = name
        self._code = code
        self._lines = code.splitlines(keepends=True)
        self._tree = ast.parse(code)
        self._all_variables = _variables_in(self._tree)
        functions = [node for node in ast.walk(self._tree) if isinstance(node, ast.FunctionDef)]
        self._functions = {function.name: function for function in functions if function.name != "on_inspect"}

    def mutants(self):
        """All mutants. A name has the node, the function, the line and column, and the edit."""
        makers = self._drops, self._swaps, self._splits, self._comparisons, self._variables
        for function in self._functions.values():
            for kind, make in zip(KINDS, makers, strict=True):
                for node, edit, code in make(function):
                    name = f"{self._name} {function.name} {node.lineno}:{node.col_offset} {edit}"
                    context = f"{function.name} {edit} {self._lines[node.lineno - 1]}"
                    yield Mutant(name, kind, bool(STORAGE.search(context)), code)

    def _drops(self, function):
        for block in _blocks(function):
            for statement in block:
                is_elif = self._lines[statement.lineno - 1].lstrip().startswith("elif ")
                returns_value = isinstance(statement, ast.Return) and statement.value
                if not (is_elif or returns_value or self._defined_by(statement, function)):
                    padding = "\n" * (statement.end_lineno - statement.lineno)
                    yield statement, f"drop `{_title(statement)}`", self._replaced((statement, f"pass{padding}"))

    def _swaps(self, function):
        """Two statements of a block, with at most one between them."""
        for block in _blocks(function):
            for start, end in combinations(range(len(block)), 2):
                moved = block[start : end + 1]
                if len(moved) > 3 or isinstance(moved[-1], JUMPS):
                    continue
                first, *between, last = moved
                passing = [(first, last), *((first, one) for one in between), *((one, last) for one in between)]
                if any(self._defined_by(one, function) & self._uses(other) for one, other in passing):
                    continue
                if any(self._order_matters(one, other) for one, other in passing):
                    code = self._replaced((first, self._text(last)), (last, self._text(first)))
                    yield first, f"swap `{_title(first)}` and `{_title(last)}`", code

    def _splits(self, function):
        """Each part that the function has changed is saved before the others, and after them."""
        statements = [statement for block in _blocks(function) for statement in block]
        for statement in statements:
            if not (isinstance(statement, ast.Expr) and isinstance(call := statement.value, ast.Call)):
                continue
            earlier = [one for one in statements if one.end_lineno < statement.lineno]
            changed = set().union(*(names for names in map(self._writes, earlier) if "the disk" not in names))
            parts = {key: name for key, name in self._parts_saved_by(call).items() if name in changed}
            for size in sorted({1, len(parts) - 1}) if len(parts) > 1 else ():
                for keys in combinations(parts, size):
                    arguments = ", ".join(map(ast.unparse, (call.func, *call.args)))
                    code = self._replaced((call, f"in_two_saves({arguments})"))
                    code = re.sub(r"([\w.]+)\.save\(", r"save_in_parts(\1, ", code)
                    edit = f"split `{_title(call)}`, first {', '.join(parts[key] for key in keys)}"
                    yield call, edit, f"{code}{SPLIT_SAVE}\n\nFIRST_PARTS = {keys!r}\n"

    def _comparisons(self, function):
        """A similar operator, or no comparison at all."""
        for node in _live_nodes(function):
            if not isinstance(node, ast.Compare):
                continue
            texts = ["True", "False"]
            is_ordered = any(_family(part) in FAMILIES[:3] or _last_name(part) == "len" for part in ast.walk(node))
            for place, operator in enumerate(node.ops if is_ordered else ()):
                for other in OPERATORS.get(type(operator), ()):
                    operators = [*node.ops[:place], other(), *node.ops[place + 1 :]]
                    texts.append(ast.unparse(ast.Compare(node.left, operators, node.comparators)))
            for text in texts:
                yield node, f"`{_title(node)}` -> `{text}`", self._replaced((node, text))

    def _variables(self, function):
        """Another one of its family, which the function has had before that line, or which belongs to the server."""
        owner = function.args.args[0].arg
        of_server = [one for one in self._all_variables if re.match(rf"{owner}\.|\w+\(me\)", ast.unparse(one))]
        own = _variables_in(function)
        for node in own:
            if isinstance(getattr(node, "ctx", None), ast.Store) or function.name == "__init__":
                continue
            earlier = [one for one in own if one.lineno < node.lineno and not _is_in_comprehension(one, function)]
            family = _family(node)
            candidates = [*of_server, *earlier, *(ast.Name(one.arg) for one in function.args.args)]
            texts = {ast.unparse(one) for one in candidates if _family(one) is family}
            for text in sorted(texts - {ast.unparse(node)}):
                if f"{function.name}(" not in text and not COPIES.search(text):
                    yield node, f"`{_title(node)}` -> `{text}`", self._replaced((node, text))

    def _parts_saved_by(self, call):
        """The variable for each key or place of the saved value, if this calls a function that saves."""
        nodes = list(ast.walk(self._functions.get(_last_name(call.func), ast.Pass())))
        if not any(isinstance(node, ast.Call) and _last_name(node.func) == "save" and _is_api(node) for node in nodes):
            return {}
        value = next(node for node in nodes if isinstance(node, ast.Tuple | ast.Dict))
        if isinstance(value, ast.Tuple):
            return {place: _last_name(part) for place, part in enumerate(value.elts)}
        return {key.value: _attributes(part)[0] for key, part in zip(value.keys, value.values, strict=True)}

    def _defined_by(self, statement, function):
        """The variables that do not exist without this simple statement. Each `me` has a term from the start."""
        if hasattr(statement, "body"):
            return set()
        arguments = {argument.arg for argument in function.args.args}
        defined = set()
        for target in _assigned(statement):
            scope = function if isinstance(target, ast.Name) else self._tree
            lines = [one.lineno for one in _assigned(scope) if ast.unparse(one) == ast.unparse(target)]
            if target.lineno == min(lines):
                defined.add(_last_name(target))
        return defined - arguments - {"current_term"}

    def _order_matters(self, first, second):
        if any(isinstance(node, JUMPS) for statement in (first, second) for node in ast.walk(statement)):
            return True
        return bool(self._writes(first) & self._uses(second) or self._writes(second) & self._uses(first))

    def _uses(self, statement):
        """A message depends on the disk, because it must not overtake a save."""
        names = {_last_name(node) for node in self._reached(statement)}
        return names | {"the disk"} if names & {"send", "save"} else names

    def _writes(self, statement):
        names = set()
        for node in self._reached(statement):
            if isinstance(getattr(node, "ctx", None), ast.Store | ast.Del):
                names.add(_last_name(node.value if isinstance(node, ast.Subscript) else node))
            elif isinstance(node, ast.Attribute) and node.attr in CHANGING_METHODS:
                names.add(_last_name(node.value))
            elif isinstance(node, ast.Attribute) and node.attr == "save":
                names.add("the disk")
        return names - {None}

    def _reached(self, statement):
        """The nodes of a statement, and of all functions that it calls, without their local variables."""
        nodes = list(ast.walk(statement))
        unseen = dict(self._functions)
        for node in nodes:
            if isinstance(node, ast.Call) and not _is_api(node) and _last_name(node.func) in unseen:
                function = unseen.pop(_last_name(node.func))
                nodes.extend(one for one in ast.walk(function) if not isinstance(one, ast.Name))
        return nodes

    def _span(self, node):
        start = sum(map(len, self._lines[: node.lineno - 1])) + node.col_offset
        end = sum(map(len, self._lines[: node.end_lineno - 1])) + node.end_col_offset
        return start, end

    def _text(self, node):
        start, end = self._span(node)
        return self._code[start:end]

    def _replaced(self, *replacements):
        """The code with new texts for these nodes, which are in the order of the file."""
        code = self._code
        for node, text in reversed(replacements):
            start, end = self._span(node)
            code = code[:start] + text + code[end:]
        return code


def _is_idle(node):
    """Docstrings, and code that a constant at the top of the file switches off."""
    match node:
        case ast.Expr(value=ast.Constant()):
            return True
        case ast.If(test=ast.Name(id=name)):
            return name.isupper()
    return False


def _live_nodes(node):
    yield node
    for child in ast.iter_child_nodes(node):
        if not _is_idle(child):
            yield from _live_nodes(child)


def _blocks(function):
    for node in _live_nodes(function):
        if isinstance(node, ast.stmt):
            for field in ("body", "orelse"):
                yield [statement for statement in getattr(node, field, ()) if not _is_idle(statement)]


def _assigned(tree):
    targets = (node for node in ast.walk(tree) if isinstance(node, ast.Name | ast.Attribute))
    increased = [node.target for node in ast.walk(tree) if isinstance(node, ast.AugAssign)]
    return [node for node in targets if isinstance(node.ctx, ast.Store) and node not in increased]


def _variables_in(tree):
    nodes = list(_live_nodes(tree))
    called = [node.func for node in nodes if isinstance(node, ast.Call)]
    return [node for node in nodes if node not in called and _family(node)]


def _family(node):
    if not isinstance(node, ast.Name | ast.Attribute | ast.Subscript | ast.Call):
        return None
    return next((family for family in FAMILIES if family.fullmatch(ast.unparse(node))), None)


def _is_in_comprehension(node, function):
    return any(node in ast.walk(one) for one in ast.walk(function) if hasattr(one, "generators"))


def _is_api(call):
    return isinstance(call.func, ast.Attribute) and _last_name(call.func.value) == "me"


def _last_name(node):
    return getattr(node, "attr", None) or getattr(node, "id", None)


def _attributes(tree):
    return [node.attr for node in ast.walk(tree) if isinstance(node, ast.Attribute)]


def _title(node):
    return ast.unparse(node).partition("\n")[0]
