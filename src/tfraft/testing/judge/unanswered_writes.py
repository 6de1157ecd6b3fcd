"""Limits the time in which the search tries a write without a response.

Such a write may take effect at any later time, so the search would try it before each later response, and each of them
doubles the number of states. But if it is the only write to its register, like an add in a Jepsen set, the reads of
that register decide:

* If none has seen it, it need not take effect at all.
* Otherwise it has taken effect, and may as well have done so by the response to the last read that has not seen it.
"""

from collections import defaultdict
from collections.abc import Sequence
from math import inf

from tfraft.testing.judge.history import NOT_RECORDED
from tfraft.testing.judge.transitions import RegisterCommand, Transition


def limit_unanswered_writes(transitions: Sequence[Transition]) -> None:
    """Change the times of those transitions. Their operations keep the recorded times."""
    unanswered = [write for write in transitions if not write.has_returned and len(write.parts) == 1]
    registers = {write.parts[0].register for write in unanswered}
    accesses: dict[int, list[tuple[Transition, RegisterCommand]]] = defaultdict(list)
    for transition in transitions:
        for part in transition.parts:
            if part.register in registers:
                accesses[part.register].append((transition, part))
    for write in unanswered:
        others = [(other, part) for other, part in accesses[write.parts[0].register] if other is not write]
        if all(part.model.reads for _, part in others):
            reads = [(other, part) for other, part in others if part.reply is not NOT_RECORDED]
            unseen_by = [other for other, part in reads if part.reply == part.model.reply_to(None, part.args)]
            if len(unseen_by) == len(reads):
                write.invoked_at = inf
            else:
                write.returned_at = max([write.invoked_at, *(read.returned_at for read in unseen_by)])
