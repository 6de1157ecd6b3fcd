"""What each live step of the lessons claims, checked against the picture before and after it.

Each check quotes the sentence that it verifies, so neither the text nor the cluster can change alone. The recorded
bugs check their own sentences, in `bug_stories.py`.
"""

import json
import re
from dataclasses import dataclass, replace

from tfraft.core.entry import EntryKind

INTRODUCTION = 0
CLAIMS = {}
"""The checks, by the numbers of lesson and step."""
LOOK = """async (from) => {
    // The cards follow a new step only with the next frame.
    await new Promise((show) => window.tfraftApp.page.parts.push({ show }));
    const { history, player } = window.tfraftApp.live;
    const count = history.countAt(player.at);
    const text = (selector) => document.querySelector(selector).textContent;
    const values = (card) => [...card.querySelectorAll(".values code:not(.pending)")].map((one) => one.textContent);
    const indexes = (card) => [...card.querySelectorAll(".indexes")].map((one) => one.textContent);
    const letter = (mark) => getComputedStyle(mark, "::before").content.match(/[A-Z]/)?.[0] ?? "-";
    const letters = (card) => [...card.querySelectorAll(".kind")].map(letter).join("");
    const remark = (card) => card.querySelector(".about span").innerText;
    const cards = [...document.querySelectorAll("#data li")];
    return JSON.stringify({
        count,
        nodes: history.world(count).nodes,
        events: history.moments.slice(from ?? count, count).map(({ event }) => event),
        data: Object.fromEntries(cards.map((card) => [card.dataset.server, values(card)])),
        answer: text("#asker .answer").replace("answer: ", ""),
        result: text("#guide .result"),
        text: text("#guide .text"),
        indexes: Object.fromEntries(cards.map((card) => [card.dataset.server, indexes(card)])),
        remarks: Object.fromEntries(cards.map((card) => [card.dataset.server, remark(card)])),
        has_arrow: document.querySelector("#asker polyline").points.length > 0,
        lost_to: [...document.querySelectorAll(".link[data-cut]")].map((link) => link.dataset.lostTo ?? "both"),
        letters: Object.fromEntries(cards.map((card) => [card.dataset.server, letters(card)])),
    });
}"""
WAITING = "waiting …"
CAKE, BREAD, TEA = "order1 = cake", "order2 = bread", "order3 = tea"


async def look(page, since=None):
    """What the page shows now, with the events after the picture `since`."""
    return Picture(**json.loads(await page.evaluate(LOOK, since.count if since else None)))


@dataclass(repr=False)
class Picture:
    count: int
    nodes: dict
    events: list
    data: dict
    answer: str
    result: str
    text: str
    indexes: dict
    remarks: dict
    has_arrow: bool
    lost_to: list
    letters: dict

    def __str__(self):
        told = [f"{event['t']:.3f} {event['text']}" for event in self.events if "text" in event]
        told = [line for line in told if not re.search("heartbeat|records that|on disk", line)]
        return "\n".join([*told, str(self.data), self.answer, self.result])

    def with_role(self, role):
        return sorted(server for server, node in self.nodes.items() if node["role"] == role)

    @property
    def leader(self):
        return max(self.with_role("leader"), key=lambda server: self.nodes[server]["term"])

    @property
    def term(self):
        return max(node["term"] for node in self.nodes.values())

    @property
    def followers(self):
        return self.with_role("follower")

    @property
    def down(self):
        return self.with_role("down")

    @property
    def running(self):
        return sorted(self.nodes.keys() - self.down)

    def log(self, server):
        return [(entry["index"], entry["term"], entry["kind"]) for entry in self.nodes[server]["log"]]

    def entries(self, server, command):
        return [entry for entry in self.nodes[server]["log"] if entry["command"] == command]

    def storing(self, command):
        return sorted(server for server in self.nodes if self.entries(server, command))

    def having(self, *lines):
        return sorted(server for server, data in self.data.items() if data == list(lines))

    def changes(self, field):
        """The server and the new value for each change of a field, in order."""
        return [(event["node"], event["state"][field]) for event in self.events if field in event.get("state", {})]

    def received(self, kind):
        """The sender and the receiver of each message of a kind that has arrived."""
        messages = [event["message"] for event in self.events if is_arrival(event)]
        return [(message["from"], message["to"]) for message in messages if message["kind"] == kind]

    def until(self, server, field, condition):
        """This picture, with only the events up to the first one after which a field meets the condition."""
        for row, event in enumerate(self.events):
            state = event.get("state", {})
            if event.get("node") == server and field in state and condition(state[field]):
                return replace(self, events=self.events[: row + 1])
        raise AssertionError(f"{field} of {server} never meets the condition")

    def progress(self, follower):
        """The leader's next index and match index for a follower. Its box must show the same."""
        node = self.nodes[self.leader]
        next_index = node["next"][follower]
        match_index = node["match"][follower]
        assert f"{follower}: next {next_index}, match {match_index}" in self.indexes[self.leader]
        return next_index, match_index

    def winning_votes(self):
        """The voters that the event of the latest victory names."""
        texts = " ".join(event.get("text", "") for event in self.events)
        return sorted(re.search(rf"{self.leader} leader of term {self.term} \(votes (.+?)\)", texts)[1].split())

    def shown_votes(self):
        """The winning votes, which the box of the leader must name."""
        votes = self.winning_votes()
        assert self.remarks[self.leader] == f"elected by {', '.join(votes)}"
        return votes

    def has_committed_no_op(self):
        index, _, kind = next(entry for entry in self.log(self.leader) if entry[1] == self.term)
        return kind == EntryKind.NO_OP and index <= self.nodes[self.leader]["commit"]


def is_arrival(event):
    return "message" in event and event["message"]["to"] == event.get("node")


def claim(lesson, step):
    return lambda check: CLAIMS.setdefault((lesson, step), check)


def check_claim(lesson, step, before, after):
    assert (lesson, step) in CLAIMS, "each live step needs a check in lesson_claims.py"
    print(f"--- step {step}\n{after}")  # A failure shows what has happened.
    CLAIMS[lesson, step](before, after)


def check_commit_by_two(before, after, command):
    fast, slow = before.followers
    (entry,) = after.entries(before.leader, command)
    commit = after.until(before.leader, "applied", lambda index: index >= entry["index"])
    assert (fast, entry["index"]) in commit.changes("last")
    assert (slow, entry["index"]) not in commit.changes("last")
    assert commit.changes("applied") == [(before.leader, entry["index"])]
    assert after.answer == "OK"


def check_first_three_entries(picture, command):
    kinds = [kind for _, _, kind in picture.log(picture.leader)]
    assert kinds == [EntryKind.NO_OP, EntryKind.REGISTER_CLIENT, EntryKind.COMMAND]
    assert [entry["index"] for entry in picture.entries(picture.leader, command)] == [3]


@claim(INTRODUCTION, 2)
def two_servers_confirm_an_order(before, after):
    assert f"{before.leader} did not wait for {before.followers[1]}" in after.result
    check_commit_by_two(before, after, "SET order1 cake")
    assert len(after.having(CAKE)) == 3
    assert "an empty entry of the leader, one that registered the client, and one that cleared order1" in after.result
    check_first_three_entries(before, "DEL order1")


@claim(INTRODUCTION, 3)
def two_servers_elect_a_leader(before, after):
    assert f"{after.leader} won with its own vote and that of {after.followers[0]}" in after.result
    assert after.shown_votes() == before.followers
    assert f"It was term {before.term}, and now it is term {after.term}" in after.result
    assert before.term < after.term


@claim(INTRODUCTION, 4)
def crashed_server_misses_an_order(before, after):
    assert f"now have both orders, while {before.down[0]} has only the first" in after.result
    assert (after.having(CAKE, BREAD), after.having(CAKE), after.answer) == (before.running, before.down, "OK")


@claim(INTRODUCTION, 5)
def order_waits_without_a_majority(before, after):
    assert f"still waiting, and that is intended. {before.leader} has noted the order in its log" in after.result
    assert (after.answer, after.storing("SET order3 tea"), after.data) == (WAITING, [before.leader], before.data)
    assert after.with_role("candidate") == before.followers


@claim(INTRODUCTION, 6)
def waiting_order_is_confirmed(before, after):
    assert f"They elected {after.leader}, stored the order, and sent the customer an OK" in after.result
    assert after.winning_votes() == after.having(CAKE, BREAD, TEA) == before.running
    assert after.answer == "OK"


@claim(INTRODUCTION, 7)
def former_leader_follows(before, after):
    assert f"{before.leader} sent it everything that it had missed. All three servers have the same" in after.result
    assert before.down[0] in after.followers
    assert len(after.having(CAKE, BREAD, TEA)) == 3


@claim(1, 2)
def three_votes_win(before, after):
    assert f"{after.leader} became the leader of term {after.term} as soon as it had three votes" in after.result
    assert (len(after.shown_votes()), after.down) == (3, [before.leader])


@claim(1, 3)
def two_votes_do_not_win(before, after):
    assert f"never get a third vote. {before.leader} still calls itself the leader" in after.result
    assert after.with_role("leader") == [before.leader]
    assert after.term > before.term + 1, "one election after another"
    assert max(len(votes) for _, votes in after.changes("votes")) == 2
    assert "2 votes, needs 3" in after.remarks.values()


@claim(1, 4)
def one_leader_remains(before, after):
    named = re.search(rf"have taken (.*) to term {before.term}\b", before.text)[1]
    assert {before.nodes[name]["term"] for name in re.findall(r"s\d", named)} == {before.term}
    assert f"{before.leader} stepped down: every server that sees a higher term adopts it" in after.result
    stepping_down = after.until(before.leader, "role", lambda role: role == "follower")
    assert dict(stepping_down.changes("term"))[before.leader] >= before.term
    assert f"only {after.leader} leads term {after.term}" in after.result
    assert len(after.followers) == 4
    assert len(after.shown_votes()) == 3


@claim(2, 2)
def leader_applies_first(before, after):
    check_first_three_entries(before, "DEL a")  # Step 1 explains them.
    assert list(after.letters.values()) == ["NS--"] * 3
    assert "The leader applied the write first, as soon as one acknowledgement made a majority" in after.result
    check_commit_by_two(before, after, "SET a 0")
    assert len(after.having("a = 0")) == 3


@claim(2, 3)
def write_needs_no_third_server(before, after):
    assert f"The client has its OK, while {after.down[0]} lacks the entry and still has a = 0" in after.result
    assert (after.answer, after.storing("SET a 1"), after.having("a = 0")) == ("OK", after.running, after.down)
    assert "Its match index stays at 4" in after.result
    assert "tf-raft raised it to 6 on sending" in after.result
    assert (before.progress(after.down[0]), after.progress(after.down[0])) == ((5, 4), (6, 4))


@claim(2, 4)
def leader_sends_missing_entries(before, after):
    assert "until the logs match, and sends everything from there on" in after.result
    assert (before.leader, before.down[0]) in after.received("AppendEntries")
    assert after.log(before.down[0]) == after.log(before.leader)
    assert [indexes[before.down[0]] for _, indexes in after.changes("next") if indexes] == [5, 6]
    assert (before.progress(before.down[0]), after.progress(before.down[0])) == ((6, 4), (6, 5))


@claim(2, 5)
def logs_diverge(before, after):
    assert f"in the log of {before.leader}, striped, and its data still says a = 1" in after.result
    (entry,) = after.entries(before.leader, "SET a 2")
    assert entry["index"] > after.nodes[before.leader]["commit"]
    assert after.having("a = 1") == [before.leader]
    assert f"the others elected {after.leader}, and the client repeated its write there" in after.result
    assert after.with_role("leader") == sorted([before.leader, after.leader])
    assert after.having("a = 2") == before.followers
    assert after.log(after.leader)[entry["index"] - 1] != after.log(before.leader)[entry["index"] - 1]


@claim(2, 6)
def conflicting_entry_is_overwritten(before, after):
    (former,) = set(before.with_role("leader")) - {before.leader}
    assert "match index 0, and a next index just after the log that it was elected with" in before.text
    first_own_index = next(index for index, term, _ in before.log(before.leader) if term == before.term)
    assert before.progress(former) == (first_own_index, 0)
    last = after.nodes[after.leader]["last"]
    assert after.progress(former) == (last + 1, last)
    assert "the leader's log wins" in after.result
    assert [after.log(server) for server in after.nodes] == [before.log(before.leader)] * 3


@claim(3, 2)
def complete_log_is_not_enough(before, after):
    (last,) = after.running
    assert f"{last} also needs a second vote. It is now the only running server that has a = 2" in after.result
    assert (after.with_role("candidate"), after.data[last]) == ([last], ["a = 2"])


@claim(3, 3)
def complete_log_wins(before, after):
    assert f"Both logs ended in the same term, so {after.leader} would refuse the shorter one" in after.result
    assert len({before.nodes[server]["log"][-1]["term"] for server in after.running}) == 1
    assert len(before.log(after.followers[0])) < len(before.log(after.leader))


@claim(4, 2)
def new_leader_appends_a_no_op(before, after):
    assert "A new leader starts by appending an empty entry" in after.result
    assert f"{before.leader} tells {after.leader} to take over" in after.text
    assert (before.leader, after.leader) in after.received("TimeoutNow")
    assert after.leader == before.followers[0]
    assert after.has_committed_no_op()
    assert all(after.log(server)[:-1] == before.log(server) for server in after.nodes)


@claim(4, 3)
def entry_outlives_its_term(before, after):
    other = before.followers[1]
    assert f"only in the log of {before.leader}, and {other} has already begun a new term" in after.result
    assert (after.storing("SET a 2"), after.data[before.leader]) == ([before.leader], ["a = 1"])
    assert after.nodes[other]["term"] > before.term


@claim(4, 4)
def no_op_commits_the_old_entry(before, after):
    assert f"{before.leader} appended a no-op in term {after.term}, and committed both entries together" in after.result
    assert "Both running servers have logs that end in the same term" in before.text
    assert len({before.nodes[server]["log"][-1]["term"] for server in before.running}) == 1
    (old,) = before.entries(before.leader, "SET a 2")
    assert after.has_committed_no_op()
    assert all(index > old["index"] for _, index in after.changes("commit"))


@claim(5, 2)
def log_survives_and_data_does_not(before, after):
    assert "The log came back from the disk, but the data was only in memory. s1 cannot apply" in after.result
    assert (after.running, after.log("s1"), after.data["s1"]) == (["s1"], before.log("s1"), [])
    assert after.having("a = 1") == after.down


@claim(5, 3)
def logs_are_replayed(before, after):
    assert f"{after.leader} needed a new term, {after.term}" in after.result
    assert after.term > before.nodes["s2"]["term"]
    assert after.has_committed_no_op()
    assert len(after.having("a = 1")) == 3


@claim(6, 2)
def slow_leader_is_replaced(before, after):
    assert f"{after.leader} leads now" in after.result
    assert (f"{before.leader} keeps its star" in after.result) == (before.leader in after.with_role("leader"))
    assert after.leader != before.leader
    assert after.having("a = 1") == after.running == before.running


@claim(6, 3)
def a_timeout_starts_the_election(before, after):
    assert f"This time {after.leader} won" in after.result
    assert after.shown_votes() == after.running
    assert not after.received("TimeoutNow")


@claim(7, 2)
def transfer_is_an_election(before, after):
    assert f"TimeoutNow made {after.leader} a candidate at once, and it won term {after.term}" in after.result
    assert (before.leader, after.leader) in after.received("TimeoutNow")
    assert len(after.shown_votes()) == 2


@claim(7, 3)
def stopping_leader_hands_over(before, after):
    assert f"{before.leader} handed over to {after.leader} before it stopped, so no timer had to run" in after.result
    assert (before.leader, after.leader) in after.received("TimeoutNow")
    assert (after.down, after.received("PreVote")) == ([before.leader], [])


@claim(8, 2)
def new_server_catches_up_first(before, after):
    assert "It first received the log without a vote" in after.result
    joining = after.until(before.leader, "voters", lambda voters: "s4" in voters)
    assert dict(joining.changes("last"))["s4"] >= before.nodes[before.leader]["last"]
    assert after.nodes["s4"]["log"][-1]["kind"] == EntryKind.CONFIGURATION
    assert "the round cell with a C" in after.result
    assert after.letters["s4"].endswith("C")
    assert set(after.remarks.values()) == {"voters: s1 s2 s3 s4"}


@claim(8, 3)
def two_of_four_are_no_majority(before, after):
    assert f"{before.leader} reaches no majority, and has stepped down" in after.result
    assert "Neither server gets enough pre-votes to start an election" in after.result
    assert after.term == before.term
    assert "four servers survive no more failures than three do" in after.result
    assert (len(after.running), len(after.down), after.with_role("leader")) == (2, 2, [])
    assert (before.has_arrow, after.has_arrow) == (True, False), "the client's OK is from before the crashes"


@claim(8, 4)
def removed_server_does_not_count(before, after):
    voters = sorted(after.nodes[after.leader]["voters"])
    assert "The voters are now {}, {} and {},".format(*voters) in after.result
    assert after.remarks[after.leader] == f"voters: {' '.join(voters)}"
    assert before.nodes.keys() - voters == {before.down[0]}


@claim(9, 2)
def isolated_server_keeps_its_term(before, after):
    (isolated,) = after.with_role("pre-candidate")
    assert f"{isolated} keeps asking for pre-votes" in after.result
    assert (after.term, after.received("PreVoteReply")) == (before.term, [])


@claim(9, 3)
def returning_server_causes_no_election(before, after):
    assert "turned the returning server back into a follower" in after.result
    assert (after.leader, after.term, len(after.followers)) == (before.leader, before.term, 2)


@claim(10, 2)
def snapshots_discard_entries(before, after):
    assert "The blank cells are discarded entries" in after.result
    assert all(after.nodes[server]["first"] > before.nodes[server]["last"] for server in before.running)
    assert after.having("a = 2") == before.running
    assert (before.answer, after.received("ReadIndex")) == ("OK", []), "only what the text explains is shown"


@claim(10, 3)
def snapshot_replaces_missed_entries(before, after):
    (late,) = before.down
    assert f"InstallSnapshot message. {late} now has a = 2, although it never saw either command" in after.result
    assert (after.leader, late) in after.received("InstallSnapshot")
    assert after.data[late] == ["a = 2"]
    assert late not in after.storing("SET a 1") + after.storing("SET a 2")


@claim(11, 2)
def repeated_request_gets_the_stored_reply(before, after):
    original, *copies = after.entries(after.leader, "INCR visits")
    assert ("It became a second entry" if copies else "added no second entry") in after.result
    assert f"{after.leader} had the entry from {before.leader}, committed it along with its own no-op" in after.result
    assert "the network loses all messages to it" in after.text
    assert after.lost_to == [before.leader] * 2
    assert original["term"] == before.term < after.term
    assert after.has_committed_no_op()
    assert (after.answer, after.having("visits = 1")) == ("1", before.followers)


@claim(11, 3)
def new_request_counts(before, after):
    assert "A new request has a new number" in after.result
    assert (after.answer, len(after.having("visits = 2"))) == ("2", 3)


@claim(12, 2)
def read_takes_no_entry(before, after):
    assert "The logs are unchanged" in after.result
    assert (after.changes("last"), after.answer) == ([], "1")


@claim(12, 3)
def read_waits_without_a_majority(before, after):
    assert f"{before.leader} has stepped down" in after.result
    assert (after.with_role("leader"), after.answer, after.data[before.leader]) == ([], WAITING, ["a = 1"])


@claim(12, 4)
def new_leader_answers_the_read(before, after):
    assert f"{after.leader} found out by committing its no-op, and then replied with 1" in after.result
    assert after.term > before.term
    assert after.has_committed_no_op()
    assert after.answer == "1"
