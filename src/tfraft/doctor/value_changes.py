"""Compares the values of an object before and after a deploy (see `objects/deploys/value_trees.py`).

A value that keeps its place may change, but it is lost if it becomes a default. A value whose place is gone is lost,
unless it has *moved*: its words and numbers are found among the new values, each of which stands for one old value.
Capitals and the position of a decimal point do not matter, so "Ada King" may become two names, and 3.5 become 350.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, KeysView
from dataclasses import dataclass
from typing import Final

from tfraft.objects.deploys.value_trees import ValueTree

RESET: Final = "reset to a default"
LOSSES: Final = ("lost", RESET)
_WORD: Final = re.compile(r"(?<!\w)-?\d+(?:\.\d+)?(?=T\d|\b)|(?<=\dT)\d+|(?<!\d)[^\W_]+")


@dataclass
class ValueChange:
    """What happens to `count` values of an attribute: they are "changed", "moved", "new", or one of the `LOSSES`."""

    path: str
    outcome: str
    example: str
    count: int = 0


class ValueComparison:
    """Collects the differences. A *path* names an attribute, as `members.tag`, and a *place* one of its values."""

    def __init__(self) -> None:
        self._changes: dict[tuple[str, str], ValueChange] = {}
        self._noted: set[tuple[str, str, str]] = set()
        self._gone: defaultdict[str, list[tuple[str, ValueTree]]] = defaultdict(list)
        self._new_words: Counter[str] = Counter()
        self._old_keys: list[tuple[str, str]] = []
        self._new_keys: set[str] = set()

    def add_field(self, name: str, old: ValueTree | None, new: ValueTree | None) -> None:
        """Compare the values of a field. Its keys count as values, too, but several fields may share them."""
        self._old_keys += [(name, key) for key in _keys_of(old)]
        self._new_keys.update(_keys_of(new))
        for key in _keys_of(new) - _keys_of(old):
            self._new_words.update(_words_of(ValueTree("key", key)))
        self._add(old, new, name, name)

    def _add(self, old: ValueTree | None, new: ValueTree | None, path: str, place: str) -> None:
        """Compare the values at one place. None means that there is no such place."""
        if old == new:
            return
        if old is not None and new is not None:
            are_single = old.parts is None and new.parts is None
            are_defaults = old.may_be_default and new.may_be_default and new.kind != "record"
            if are_single or are_defaults:
                self._add_whole(old, new, path, place)
                return
            if old.parts is not None and new.parts is not None and (old.kind == "list") == (new.kind == "list"):
                self._add_parts(old, new, path, place)
                return
        self._gone[path] += _items_of(old, place)
        for item_place, item in _items_of(new, place):
            self._note(path, "new", item_place, item)
            for _, leaf in _leaves_of(item, path):
                self._new_words.update(_words_of(leaf, any_scale=not leaf.may_be_default))

    def _add_whole(self, old: ValueTree, new: ValueTree, path: str, place: str) -> None:
        if _shown(old) != _shown(new):
            is_reset = (new.may_be_default or not _words_of(new)) and _words_of(old) != _words_of(new)
            self._note(path, RESET if is_reset else "changed", place, old, new)

    def _add_parts(self, old: ValueTree, new: ValueTree, path: str, place: str) -> None:
        before = old.parts or {}
        after = new.parts or {}
        if old.kind == new.kind == "record" and old.text != new.text:
            self._note(path, "changed", place, old, new)
        if old.kind == "list":
            removed = _without_items(before, after)
            added = _without_items(after, before)
            if not removed and not added and _shown(old) != _shown(new):
                self._note(path, "reordered", place, old, new)
            if not removed or len(before) != len(after):  # Positions mean nothing then.
                for name in removed | added:
                    self._add(removed.get(name), None, path, f"{place}[{name}]")
                    self._add(None, added.get(name), path, f"{place}[{name}]")
                return
        for name in before | after:
            if "record" in (old.kind, new.kind):
                self._add(before.get(name), after.get(name), f"{path}.{name}", f"{place}.{name}")
            else:
                self._add(before.get(name), after.get(name), path, f"{place}[{name}]")

    def changes(self, allowed: Collection[str]) -> list[ValueChange]:
        """All differences; call it once. The paths whose loss is `allowed` are the last to claim new values."""
        for path in sorted(self._gone, key=lambda path: (path in allowed, self._count_missing(path))):
            for place, tree in self._gone[path]:
                leaves = [(inner, leaf) for inner, leaf in _leaves_of(tree, path) if _words_of(leaf)]
                lost = [inner for inner, leaf in leaves if not self._claim(leaf)]
                if not lost:
                    self._note(path, "moved" if leaves else "empty and removed", place, tree)
                is_mostly_lost = 2 * len(lost) > len(leaves)
                for lost_path in [path] if is_mostly_lost else lost:
                    self._note(lost_path, "lost", place, tree)
        for path, key in self._old_keys:
            if key not in self._new_keys and not self._claim(ValueTree("key", key), is_shared=True):
                self._note(path, "lost", f"{path}[{key}]", ValueTree("key", "its key"))
        return [self._changes[key] for key in sorted(self._changes)]

    def _count_missing(self, path: str) -> int:
        words = Counter(word for _, tree in self._gone[path] for word in _words_of(tree, any_scale=True))
        return sum(max(0, count - self._new_words[word]) for word, count in words.items())

    def _claim(self, leaf: ValueTree, *, is_shared: bool = False) -> bool:
        """Whether an old value is among the new ones. Unless it `is_shared`, it uses up these words."""
        for any_scale in (False, True):
            words = Counter(_words_of(leaf, any_scale=any_scale))
            if is_shared and words.keys() <= self._new_words.keys():
                return True
            if all(self._new_words[word] >= count for word, count in words.items()):
                self._new_words.subtract(words)
                return True
        return False

    def _note(self, path: str, outcome: str, place: str, *trees: ValueTree) -> None:
        if (path, outcome) not in self._changes:
            values = " -> ".join(f"{_shown(tree):.100}" for tree in trees)
            self._changes[path, outcome] = ValueChange(path, outcome, f"{place:.100}: {values}")
        if (path, outcome, place) not in self._noted:
            self._noted.add((path, outcome, place))
            self._changes[path, outcome].count += 1


def _keys_of(tree: ValueTree | None) -> KeysView[str]:
    return tree.parts.keys() if tree is not None and tree.kind == "entries" and tree.parts else {}.keys()


def _items_of(tree: ValueTree | None, place: str) -> list[tuple[str, ValueTree]]:
    """The items of a collection, or else the value itself, with their places."""
    if tree is not None and tree.parts and tree.kind != "record":
        return [(f"{place}[{name}]", part) for name, part in tree.parts.items()]
    return [] if tree is None else [(place, tree)]


def _without_items(items: dict[str, ValueTree], others: dict[str, ValueTree]) -> dict[str, ValueTree]:
    counts = Counter(map(_shown, others.values()))
    remaining = {}
    for name, item in items.items():
        text = _shown(item)
        counts[text] -= 1
        if counts[text] < 0:
            remaining[name] = item
    return remaining


def _leaves_of(tree: ValueTree, path: str) -> Iterator[tuple[str, ValueTree]]:
    if tree.parts is None:
        yield path, tree
    for name, part in (tree.parts or {}).items():
        yield from _leaves_of(part, f"{path}.{name}" if tree.kind == "record" else path)


def _words_of(tree: ValueTree, *, any_scale: bool = False) -> list[str]:
    """The words and numbers in a value. With `any_scale`, a number is reduced to its significant digits."""
    words: list[str] = []
    for _, leaf in _leaves_of(tree, ""):
        if leaf.kind != "NoneType":
            words += _WORD.findall(leaf.text) or leaf.text.split()
    words = [word.rstrip("0").rstrip(".") if "." in word else word.casefold() for word in words]
    if any_scale:
        return [re.sub(r"^(-?)0*([1-9]\d*?)0*$", r"~\1\2", word.replace(".", "")) for word in words]
    return words


def _shown(tree: ValueTree) -> str:
    if tree.parts is None:
        return repr(tree.text) if tree.kind == "str" else tree.text
    if tree.kind == "list":
        return f"[{', '.join(map(_shown, tree.parts.values()))}]"
    return tree.text + "{" + ", ".join(f"{name}: {_shown(part)}" for name, part in tree.parts.items()) + "}"
