"""Decides whether answers are linearizable: whether some order of the requests explains them and fits their times.

The general checker in `testing/judge` needs minutes for a wrong history with a dozen unanswered writes, and scenes make
many such histories. This search uses what is special here: each write has a letter of its own, and an APPEND only
extends a value. The few runs with longer texts have at most two requests at a time, and these requests are equal.
"""

from bisect import bisect_left
from collections.abc import Sequence
from dataclasses import replace
from math import inf

from tfraft.learn.course.final.client_call import ClientCall


def first_impossible(calls: Sequence[ClientCall]) -> ClientCall | None:
    """The first request whose answer no order explains, together with the answers before it."""
    found = []
    for key in dict.fromkeys(call.key for call in calls):
        related = [call for call in calls if call.key == key]
        if not _is_possible(related):
            found.append(_first_of_key(related))
    return min(found, key=lambda call: call.answered_at, default=None)


def _first_of_key(calls: Sequence[ClientCall]) -> ClientCall:
    def is_impossible(last: ClientCall) -> bool:
        now = last.answered_at
        return not _is_possible([call if call.answered_at <= now else replace(call, answered_at=inf) for call in calls])

    answered = sorted((call for call in calls if call.is_answered), key=lambda call: call.answered_at)
    return answered[bisect_left(answered, True, key=is_impossible)]


def _is_possible(calls: Sequence[ClientCall]) -> bool:
    seen = "".join(str(call.result or "") for call in calls if call.verb == "GET" and call.answered_at < inf)
    tried = set()

    def explains(value: str, remaining: list[ClientCall]) -> bool:
        """Whether some order of the requests that are left explains their answers, starting from this value."""
        deadline = min([call.answered_at for call in remaining], default=inf)
        if deadline == inf:
            return True
        state = (value, *[call.position for call in remaining])
        if state in tried or not _can_grow(value, remaining):
            return False
        tried.add(state)
        # A request can come next only if it was sent before the earliest remaining answer.
        ready = [call for call in remaining if call.sent_at[0] < deadline]
        matching_reads = (call for call in ready if call.verb == "GET" and (call.result or "") == value)
        if read := next(matching_reads, None):
            return explains(value, [call for call in remaining if call is not read])
        tried_unseen_verbs = set()
        for write in (call for call in ready if call.verb != "GET"):
            verb, _, letter = write.command
            after = value + letter if verb == "APPEND" else letter
            if write.answered_at == inf and letter not in seen:
                # Writes that have no answer and that no read shows are alike, so it is enough to try the earliest.
                if verb in tried_unseen_verbs:
                    continue
                tried_unseen_verbs.add(verb)
            fits = verb == "SET" or write.answered_at == inf or write.result == len(after)
            if fits and explains(after, [call for call in remaining if call is not write]):
                return True
        return False

    return explains("", [call for call in calls if call.verb != "GET" or call.answered_at < inf])


def _can_grow(value: str, remaining: Sequence[ClientCall]) -> bool:
    """Whether appends to this value can give the remaining answers. Always true if a SET remains."""
    is_possible = True
    for call in remaining:
        if call.verb == "SET":
            return True
        if is_possible and call.answered_at < inf:
            result = call.result or ""
            is_possible = result > len(value) if isinstance(result, int) else result.startswith(value)
    return is_possible
