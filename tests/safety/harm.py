"""What counts as harm. These checks hold for any correct Raft: they use only who leads, what the servers apply, and
what clients are told. They assume nothing about votes, quorums or disks. They read the fields of a configuration, since
its methods may have been edited."""

from bisect import bisect_left
from dataclasses import dataclass
from enum import Enum

from tests.scenarios.sessions import name_of
from tests.support.labcallers import Done
from tfraft.core.configuration import Configuration
from tfraft.core.entry import EntryKind
from tfraft.core.requests import (
    AddServer,
    AnswerStatus,
    ChangeServers,
    MembershipChange,
    RemoveServer,
    TransferLeadership,
    UpdateServer,
)

NEVER_EXECUTED = (AnswerStatus.NOT_LEADER, AnswerStatus.REFUSED, AnswerStatus.OVERLOADED)


class Kind(Enum):
    TWO_LEADERS = "two leaders"
    LOST_WRITE = "a lost write"
    STALE_READ = "a stale read"
    UNTRUE_ANSWER = "an untrue answer"
    LOST_ENTRY = "a lost entry"
    """A no-op or a configuration."""
    NO_RECOVERY = "no recovery"
    EXCEPTION = "an exception"
    ENDLESS_LOOP = "an endless loop"


class Harm(Exception):
    """Ends a history."""

    def __init__(self, kind, sentence):
        super().__init__(kind, sentence)
        self.kind = kind
        self.sentence = sentence

    def __str__(self):
        return self.sentence


@dataclass
class Call:
    """A request of a client or an operator."""

    request: object
    """The bytes of a write, the record of an operator's request, or None for a read."""
    seen_index: int
    """The latest entry that a client had seen before the call began. The answer must not be older."""
    term: int
    is_refused: bool = False


class Judge:
    """Follows one history, and raises Harm as soon as there is any."""

    def __init__(self, voters):
        self.leaders = {}
        """The leader of each term."""
        self.committed = []
        """All entries from index 1 on, from the first server that has applied each."""
        self.committed_in = []
        """For each of them, the term by which it was committed."""
        self.configurations = {0: Configuration.of(voters)}
        """The committed ones, by index."""
        self.executed = set()
        self.calls = {}
        self.seen_index = 0

    # --- Servers ---

    def on_leading(self, name, term, log):
        """Election Safety and Leader Completeness (Figure 3.2)."""
        first = self.leaders.setdefault(term, name)
        if first != name:
            raise Harm(Kind.TWO_LEADERS, f"Term {term} has two leaders: servers {first} and {name}.")
        last_needed = bisect_left(self.committed_in, term)
        missing = []
        for index in range(last_needed, log.base_index, -1):
            entry = self.committed[index - 1]
            if log.term_at(index) == entry.term:
                break
            missing.append(entry)
        if missing:
            entry = max(missing, key=is_write)
            raise Harm(loss_of(entry), f"Server {name} leads term {term} without {named(entry)}, which was committed.")

    def on_applied(self, name, term, index, entry):
        """State Machine Safety (Figure 3.2)."""
        if index > len(self.committed):
            self._commit(term, index, entry)
        first = self.committed[index - 1]
        if entry != first:
            sentence = f"Server {name} applies {named(entry)} at index {index}, where {named(first)} was committed."
            raise Harm(loss_of(first), sentence)

    def _commit(self, term, index, entry):
        self.committed.append(entry)
        self.committed_in.append(max([term, *self.committed_in[-1:]]))
        if entry.kind is EntryKind.CONFIGURATION:
            self.configurations[index] = Configuration.decode(entry.data)
        elif is_write(entry):
            handle = name_of(entry.data)
            if handle in self.executed:
                raise Harm(Kind.UNTRUE_ANSWER, f"The write {handle} was sent once, but is executed twice.")
            self.executed.add(handle)
            self._check_refusal(handle)

    # --- Clients ---

    def on_call(self, handle, request, term):
        self.calls[handle] = Call(request, self.seen_index, term)

    def on_read(self, name, handle, applied_index):
        """A read is stale if it lacks a write that a client had already seen."""
        for entry in self.committed[applied_index : self.calls[handle].seen_index]:
            if is_write(entry):
                sentence = f"Server {name} answers the read {handle} without {named(entry)}"
                raise Harm(Kind.STALE_READ, f"{sentence}, which a client had already seen.")

    def on_answer(self, name, handle, outcome, unapplied):
        """A confirmed request has taken effect, and a refused one never does.

        `unapplied` are the configurations that this server has committed, and that no server has applied yet."""
        call = self.calls[handle]
        if isinstance(outcome, Done) or outcome.status is AnswerStatus.OK:
            if not self._has_taken_effect(handle, call, unapplied):
                raise Harm(
                    Kind.UNTRUE_ANSWER, f"Server {name} confirms the request {handle}, which has not taken effect."
                )
        elif outcome.status in NEVER_EXECUTED:
            call.is_refused = True
            self._check_refusal(handle)

    def _has_taken_effect(self, handle, call, unapplied):
        if isinstance(call.request, TransferLeadership):
            leaders = [name for term, name in self.leaders.items() if term >= call.term]
            return not call.request.target or call.request.target in leaders
        if isinstance(call.request, MembershipChange):
            oldest = max(index for index in self.configurations if index <= call.seen_index)
            since_call = [one for index, one in self.configurations.items() if index >= oldest]
            return any(fulfils(configuration, call.request) for configuration in since_call + unapplied)
        return handle in self.executed

    def _check_refusal(self, handle):
        if handle in self.executed and self.calls[handle].is_refused:
            raise Harm(
                Kind.UNTRUE_ANSWER, f"The write {handle} is executed, although its client is told that it is not."
            )

    def check_changes_were_accepted(self):
        """The members change only by a request that was not refused."""
        accepted = [call.request for call in self.calls.values() if not call.is_refused]
        members = members_of(self.configurations[0])
        for index, configuration in self.configurations.items():
            if members_of(configuration) != members and not any(fulfils(configuration, one) for one in accepted):
                raise Harm(Kind.UNTRUE_ANSWER, f"Entry {index} changes the members, although that request was refused.")
            members = members_of(configuration)


def members_of(configuration):
    return sorted(dict(configuration.voters + configuration.old_voters + configuration.learners))


def fulfils(configuration, request):
    """Whether `configuration` is what an operator has asked for."""
    match request:
        case AddServer(new_server=server, learner=learner):
            return server in dict(configuration.learners if learner else configuration.voters)
        case RemoveServer(old_server=server):
            return server not in members_of(configuration)
        case UpdateServer(server=server, address=address):
            return (server, address) in configuration.voters + configuration.learners
        case ChangeServers(voters=voters):
            return dict(configuration.voters).keys() == dict(voters).keys()
    return False


def is_write(entry):
    return entry.kind is EntryKind.COMMAND


def loss_of(entry):
    return Kind.LOST_WRITE if is_write(entry) else Kind.LOST_ENTRY


def named(entry):
    if is_write(entry):
        return f"the write {name_of(entry.data)}"
    what = "a configuration" if entry.kind is EntryKind.CONFIGURATION else "the no-op"
    return f"{what} of term {entry.term}"
