"""Judges the answers that clients have received, and names the symptom of a wrong one.

`first_impossible` decides whether the answers are wrong. The rest only explains that: each write has a letter
of its own, so the value of a read shows which write is missing, or was executed twice.
"""

from collections.abc import Iterable, Sequence
from dataclasses import replace

from tfraft.learn.course.final.client_call import ClientCall
from tfraft.learn.course.final.order import first_impossible
from tfraft.learn.course.final.symptoms import (
    APPLIED_TWICE,
    EXECUTED_TWICE,
    LOST_WRITE,
    OTHER_ORDER,
    REMEMBERED_RESULT,
    SAME_COMMAND,
    STALE_READ,
    WRONG_ANSWER,
    WRONG_RESULT,
    Finding,
    Milestone,
    Symptom,
)


def wrong_answer(calls: Sequence[ClientCall]) -> Finding | None:
    """What is wrong with the answers to these requests, if they are not linearizable."""
    answered = _by_answer_time(calls)
    # `first_impossible` treats a missing value like an empty one, so that difference is checked here.
    emptied = {call.key: call for call in reversed(calls) if _sets_empty_value(call)}
    for call in answered:
        empty = emptied.get(call.key)
        if not _is_well_formed(call, may_be_empty=empty is not None):
            advice = WRONG_RESULT if len(call.sent_at) == 1 else f"{REMEMBERED_RESULT} {WRONG_RESULT}"
            return replace(_finding(WRONG_ANSWER, _answer_text(call), call, call), advice=advice)
        if empty and call.result is None and empty.answered_at < call.sent_at[0]:
            facts = f"{_answer_text(empty)}. Then {_answer_text(call)}"
            return replace(_finding(WRONG_ANSWER, facts, empty, call), advice=WRONG_RESULT)
    wrong = first_impossible(calls)
    if wrong is None:
        return None
    related = [call for call in calls if call.key == wrong.key]
    if any(len(text) > 1 for call in related for text in call.command[2:]):
        return _wrong_text(wrong, related)
    for read in _by_answer_time(related):
        is_evidence = read.verb == "GET" and read.answered_at >= wrong.answered_at
        if not is_evidence:
            continue
        if found := _find_double_execution(read, related) or _find_missing_write(read, related):
            return found
    return _contradiction(wrong, related)


def _sets_empty_value(call: ClientCall) -> bool:
    return call.verb == "SET" and call.text == ""


def _by_answer_time(calls: Iterable[ClientCall]) -> list[ClientCall]:
    return sorted((call for call in calls if call.is_answered), key=lambda call: call.answered_at)


def _is_well_formed(call: ClientCall, may_be_empty: bool) -> bool:
    if call.verb == "GET":
        if call.result == "":
            return may_be_empty
        return call.result is None or isinstance(call.result, str)
    if call.verb == "SET":
        return call.result == "OK"
    return isinstance(call.result, int)


def _wrong_text(wrong: ClientCall, calls: Sequence[ClientCall]) -> Finding:
    """The finding for a key whose writes have texts of several letters, which need not be unique.

    Only runs without faults have such a key."""
    so_far = _by_answer_time(call for call in calls if call.answered_at <= wrong.answered_at)
    writes = [call for call in so_far if call.verb != "GET"]
    equal = [call for call in writes[:-1] if call.command == writes[-1].command]
    # Begin with the last equal write, or else with the previous answer, if there is one.
    candidates = equal or so_far[:-1] or so_far
    other = candidates[-1]
    before = "".join(f"{_answer_text(call)}. " for call in so_far[so_far.index(other) : -1])
    facts = f"{before}Then {_answer_text(wrong)}" if before else _answer_text(wrong)
    finding = _finding(WRONG_ANSWER, facts, other, wrong)
    return replace(finding, advice=SAME_COMMAND if equal else WRONG_RESULT, moment=finding.end)


def _find_double_execution(read: ClientCall, calls: Sequence[ClientCall]) -> Finding | None:
    value = str(read.result or "")
    writes = {call.text: call for call in calls if call.verb != "GET"}
    for position, letter in enumerate(value):
        if letter in value[:position] and letter in writes and writes[letter].sent_at[0] < read.answered_at:
            return _executed_twice(writes[letter], read, f"which has the {letter} more than once")
    return None


def _executed_twice(write: ClientCall, read: ClientCall, remark: str) -> Finding:
    sent_at = [at for at in write.sent_at if at < read.answered_at]
    if len(sent_at) > 2:
        times = f"{len(sent_at)} times"
    elif len(sent_at) == 2:
        times = "twice"
    else:
        times = "once"
    answer = f", and got {write.result!r:.60}" if write.answered_at < read.answered_at else ""
    facts = f"{write.client} has sent {write} {times}{answer}. Then {_answer_text(read)}, {remark}"
    finding = _finding(EXECUTED_TWICE, facts, write, read)
    if len(sent_at) == 1:
        return replace(finding, advice=APPLIED_TWICE)
    return replace(finding, moment=sent_at[1] + 1, milestone=Milestone.CLIENTS)


def _find_missing_write(read: ClientCall, calls: Sequence[ClientCall]) -> Finding | None:
    """The finding for the first confirmed write that the read lacks. An earlier read also confirms a write."""
    value = str(read.result or "")
    writes = {call.text: call for call in calls if call.verb != "GET"}
    first_set = writes.get(value[:1])
    if first_set is not None and first_set.verb != "SET":
        first_set = None
    for proof in _by_answer_time(call for call in calls if call.answered_at < read.sent_at[0]):
        confirmed_letters = str(proof.result or "") if proof.verb == "GET" else proof.text
        for letter in confirmed_letters:
            write = writes.get(letter)
            if write is None or letter in value:
                continue
            if first_set is not None and _took_effect_by(first_set, calls) > write.sent_at[0]:
                continue  # The SET may have come later.
            if first_set is not None and any(write.sent_at[0] < at < read.answered_at for at in first_set.sent_at):
                return _executed_twice(first_set, read, f"although {write} has come after it")
            facts = f"{_answer_text(proof)}. Later, {_answer_text(read)}, without the {letter}"
            if _is_lost(write, proof, read, calls):
                return _finding(LOST_WRITE, facts, proof, read)
            return replace(_finding(STALE_READ, facts, proof, read), moment=int(read.answered_at))
    return None


def _took_effect_by(write: ClientCall, calls: Sequence[ClientCall]) -> float:
    """The moment by which a write has certainly taken effect: its own answer, or the first read that shows it."""
    reads = (call for call in calls if call.verb == "GET" and write.text in str(call.result or ""))
    return min(call.answered_at for call in (write, *reads))


def _is_lost(write: ClientCall, proof: ClientCall, read: ClientCall, calls: Sequence[ClientCall]) -> bool:
    """Whether a write that a read lacks is gone. Otherwise only the read is stale, and later writes build on it."""
    later = [call for call in calls if call.verb == "APPEND" and call.sent_at[0] > proof.answered_at]
    sets = {call.text for call in calls if call.verb == "SET" and call is not write}
    for letters in (set(str(call.result or "")) for call in calls if call.verb == "GET"):
        if not letters & {write.text, *sets} and any(call.text in letters for call in later):
            return True
    is_tested = any(call.verb == "APPEND" and call.answered_at > read.answered_at for call in _by_answer_time(calls))
    return not is_tested or first_impossible([call for call in calls if call.verb != "GET"]) is not None


def _contradiction(wrong: ClientCall, calls: Sequence[ClientCall]) -> Finding:
    """The finding if no read shows the cause."""
    earlier = _by_answer_time(call for call in calls if call.answered_at < wrong.answered_at)
    if not earlier:
        facts = f"{_answer_text(wrong)}, and no order of the requests for this key explains that"
        return replace(_finding(WRONG_ANSWER, facts, wrong, wrong), advice=WRONG_RESULT)
    other = next((call for call in reversed(earlier) if _length(call) == _length(wrong)), earlier[-1])
    facts = f"{_answer_text(other)}. Later, {_answer_text(wrong)}"
    is_too_short = other.answered_at < wrong.sent_at[0] and _length(wrong) <= _length(other)
    is_read_later = any(call.verb == "GET" and call.answered_at >= wrong.answered_at for call in _by_answer_time(calls))
    if is_too_short and not is_read_later:
        return _finding(LOST_WRITE, f"{facts}, although the value can only have grown", other, wrong)
    facts += ". No order of the requests explains all answers up to this one"
    finding = _find_moved_letter(wrong, earlier) or _finding(WRONG_ANSWER, facts, other, wrong)
    milestone = Milestone.CLIENTS if len(wrong.sent_at) > 1 or _counts_copies(wrong, calls) else Milestone.LOG
    return replace(finding, moment=finding.end, milestone=milestone)


def _counts_copies(wrong: ClientCall, calls: Sequence[ClientCall]) -> bool:
    """Whether the value is too long for the writes so far, but not for a node that executes each copy of them."""
    writes = [call for call in calls if call.verb != "GET" and call.sent_at[0] < wrong.answered_at]
    copies = sum(at < wrong.answered_at for write in writes for at in write.sent_at)
    return len(writes) < _length(wrong) <= copies


def _find_moved_letter(wrong: ClientCall, earlier: Sequence[ClientCall]) -> Finding | None:
    """The finding if an earlier answer has the letter of a write at another position. Prefers the answer to a read."""
    positions = _letter_positions(wrong)
    for other in sorted(earlier, key=lambda call: (call.verb != "GET", -call.answered_at)):
        for letter, position in _letter_positions(other).items():
            if positions.get(letter, position) != position:
                remark = f"The {letter} cannot be both letter {position} and letter {positions[letter]} of the value"
                finding = _finding(
                    WRONG_ANSWER, f"{_answer_text(other)}. Later, {_answer_text(wrong)}. {remark}", other, wrong
                )
                are_reads = other.verb == wrong.verb == "GET"
                return replace(finding, advice=OTHER_ORDER) if are_reads else finding
    return None


def _letter_positions(call: ClientCall) -> dict[str, int]:
    """The position in the value of each letter that an answer reveals, counted from 1."""
    if call.verb == "GET":
        return {letter: position for position, letter in enumerate(str(call.result or ""), 1)}
    return {call.text: _length(call)}


def _length(call: ClientCall) -> int:
    if isinstance(call.result, int):
        return call.result
    return 1 if call.verb == "SET" else len(call.result or "")


def _answer_text(call: ClientCall) -> str:
    return f"{call.answered_by} answers {call} of {call.client} with {call.result!r:.80}"


def _finding(symptom: Symptom, facts: str, first: ClientCall, last: ClientCall) -> Finding:
    end = int(last.answered_at)
    return Finding(symptom, facts, int(min(first.answered_at, end)), end, (first.position, last.position))
