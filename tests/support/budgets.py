"""Fills the budgets of a server without sending megabytes."""

from tfraft.adapters.network import reply_budget
from tfraft.adapters.network.request_budget import MAX_BYTES, Share


def use_up(budget):
    """Fill a request budget with a request that is being executed. Returns a function that answers it."""
    share = Share(lambda: None, lambda: None)
    budget.update(share, MAX_BYTES, is_executing=True)
    return lambda: budget.release(share)


def shares_in(budget):
    """The shares of a request budget, the oldest first."""
    return list(budget._shares)


def is_waiting_for(budget):
    """Whether a connection waits for a request budget."""
    return any(share.is_waiting for share in shares_in(budget))


class FullReader:
    """A client whose unread replies fill a reply budget."""

    unread_bytes = reply_budget.BUDGET_BYTES
