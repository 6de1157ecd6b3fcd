"""Checks compiled Lua 5.1 functions, and rewrites them so that their errors have the same line numbers as in Redis.

`return f(…)` is a tail call: if `f` is written in Lua, as our libraries are, its stack frame replaces the caller's.
Errors in `return redis.call(…)` would then have no line number. So scripts are changed to make ordinary calls, which
use the same operands. The inner functions of a script keep other tail calls, because they may recurse without limit.
Our libraries have no line numbers, so that Lua does not add theirs to errors.
"""

from collections.abc import Callable, Iterator, Sequence
from struct import Struct
from typing import Final

_HEADER: Final = b"\x1bLuaQ\x00\x01\x04\x08\x04\x08\x00"
"""Lua 5.1 on a little-endian machine with 64-bit pointers."""
_INT: Final = Struct("i")
_SIZE: Final = Struct("N")
_OPCODE_MASK: Final = 0x3F
"""The mask for the opcode of an instruction. The next four constants are opcodes."""
_GET_GLOBAL: Final = 5
_GET_TABLE: Final = 6
_CALL: Final = 28
_TAIL_CALL: Final = 29
_SET_LIST: Final = 34
_OPERAND_C_MASK: Final = 0x1FF << 14
_CONSTANT_BYTES: Final = {0: 0, 1: 1, 3: 8}  # nil, boolean, number
"""The size of a constant by its type. All other constants are strings."""

_MAX_NAMED_PARAMETERS: Final = 3
"""Lua 5.1.5 reserves too little stack for a call of a function with `...` and more named parameters (CVE-2014-5461)."""
_TOO_MANY_PARAMETERS: Final = b"a function with '...' may have at most 3 named parameters: take the others from '...'"

Change = Callable[[Sequence[int], bool], Iterator[int]]
"""Returns the new instructions of a function, given the old ones, and whether it is the outermost function."""


class _Reader:
    """Copies a compiled function, with changes."""

    def __init__(self, bytecode: bytes, change: Change, has_lines: bool) -> None:
        self._bytecode = bytecode
        self._change = change
        self._has_lines = has_lines
        self._offset = len(_HEADER)
        self.parts = [bytecode[: self._offset]]
        self.most_named_parameters = 0
        """The most that a function with `...` has had so far."""

    def function(self, is_outermost: bool = False) -> None:
        self._string()  # The name of the source.
        self._copy(2 * _INT.size)  # The first and the last line.
        _, named_parameters, has_dots, _ = self._bytecode[self._offset : self._offset + 4]
        self._copy(4)
        if has_dots:
            self.most_named_parameters = max(self.most_named_parameters, named_parameters)
        self._instructions(is_outermost)
        for _ in range(self._int()):
            self._constant()
        for _ in range(self._int()):
            self.function()
        self._lines()
        for _ in range(self._int()):  # Local variables.
            self._string()
            self._copy(2 * _INT.size)
        for _ in range(self._int()):  # Variables of surrounding functions.
            self._string()

    def _copy(self, size: int) -> None:
        self.parts.append(self._bytecode[self._offset : self._offset + size])
        self._offset += size

    def _int(self) -> int:
        (number,) = _INT.unpack_from(self._bytecode, self._offset)
        self._copy(_INT.size)
        return int(number)

    def _string(self) -> None:
        (size,) = _SIZE.unpack_from(self._bytecode, self._offset)
        self._copy(_SIZE.size + size)

    def _instructions(self, is_outermost: bool) -> None:
        count = self._int()
        layout = Struct(f"{count}I")
        instructions = layout.unpack_from(self._bytecode, self._offset)
        self.parts.append(layout.pack(*self._change(instructions, is_outermost)))
        self._offset += layout.size

    def _constant(self) -> None:
        kind = self._bytecode[self._offset]
        self._copy(1)
        if kind in _CONSTANT_BYTES:
            self._copy(_CONSTANT_BYTES[kind])
        else:
            self._string()

    def _lines(self) -> None:
        (count,) = _INT.unpack_from(self._bytecode, self._offset)
        if self._has_lines:
            self._copy(_INT.size * (1 + count))
        else:
            self.parts.append(_INT.pack(0))
            self._offset += _INT.size * (1 + count)


def _without_tail_call(instruction: int) -> int:
    return instruction - _TAIL_CALL + _CALL if instruction & _OPCODE_MASK == _TAIL_CALL else instruction


def in_all_functions(instructions: Sequence[int], is_outermost: bool) -> Iterator[int]:
    """Replace all tail calls. In a table constructor with over 25,550 items, this can also change an index."""
    return map(_without_tail_call, instructions)


def in_outermost_function(instructions: Sequence[int], is_outermost: bool) -> Iterator[int]:
    """Replace all tail calls at the top level of a script. In its inner functions, replace only the tail calls of
    global functions, such as redis.call."""
    global_registers: set[int] = set()  # The registers that have a global variable, or a field of one.
    is_operand = False  # If the operand C of SETLIST is 0, the next word is a number, and not an instruction.
    for word in instructions:
        opcode = word & _OPCODE_MASK
        target = (word >> 6) & 0xFF
        source = word >> 23
        may_replace = is_outermost or target in global_registers
        yield _without_tail_call(word) if may_replace and not is_operand else word
        if opcode == _GET_GLOBAL:
            global_registers.add(target)
        elif opcode != _GET_TABLE or source != target:
            global_registers.discard(target)
        is_operand = not is_operand and word & (_OPCODE_MASK | _OPERAND_C_MASK) == _SET_LIST


def why_unsafe(bytecode: bytes) -> bytes | None:
    """Why a compiled function, or one within it, must not be accepted as new code; None if it may."""
    reader = _Reader(bytecode, lambda instructions, is_outermost: iter(instructions), has_lines=False)
    reader.function(is_outermost=True)
    return _TOO_MANY_PARAMETERS if reader.most_named_parameters > _MAX_NAMED_PARAMETERS else None


def without_tail_calls(bytecode: bytes, change: Change) -> bytes:
    """A compiled function with ordinary calls in place of the tail calls that `change` replaces."""
    return _changed(bytecode, change, has_lines=True)


def without_lines(bytecode: bytes) -> bytes:
    """A compiled function without any tail calls or line numbers."""
    return _changed(bytecode, in_all_functions, has_lines=False)


def _changed(bytecode: bytes, change: Change, *, has_lines: bool) -> bytes:
    if not bytecode.startswith(_HEADER):
        return bytecode  # On other machines, some errors have other positions.
    reader = _Reader(bytecode, change, has_lines)
    reader.function(is_outermost=True)
    return b"".join(reader.parts)
