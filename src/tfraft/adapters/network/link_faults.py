"""What the injected faults of a network mean for the link from one node to another."""

from math import prod
from random import Random

from tfraft.core.configuration import ServerId
from tfraft.support.record import record
from tfraft.trace.step import Network


@record
class LinkFaults:
    """The faults of the link from one node to another.

    A `blocked` link loses everything, including messages that are being delayed. A change of `delay_s` applies to such
    messages, too, and keeps their order. `loss` is the fraction of messages that is lost at random. Requests are not
    lost in this way: their senders would only wait for a timeout and retry."""

    blocked: bool = False
    delay_s: float = 0.0
    loss: float = 0.0

    def copies(self, rng: Random) -> int:
        """How many times the next message arrives: 0 if it is lost."""
        if self.blocked or (self.loss and rng.random() < self.loss):
            return 0
        return 1


def link_faults(network: Network, source: ServerId, target: ServerId) -> LinkFaults:
    """The effect of all injected faults on the messages from `source` to `target`."""
    amount = network.amount
    delays_s = [amount("slow", source), amount("slow", target), amount("slow-link", *sorted((source, target)))]
    losses = [amount("lose", source), amount("lose", target)]
    return LinkFaults(
        blocked=not network.reaches(source, target),
        delay_s=sum(delays_s),
        # A message arrives only if it survives each of the losses.
        loss=1 - prod(1 - loss for loss in losses),
    )
