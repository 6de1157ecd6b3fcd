"""Scenes as a learner might write them: any verb at any time, without the care of the search's adversary."""

from random import Random

from tfraft.testing.scenes.beginning import BEGINNING
from tfraft.testing.scenes.scene import VERBS

USUAL = ["deliver"] * 12 + ["elect", "timeout", "propose", "heartbeat"] * 4 + ["candidate", "run", "settle"]
SETTINGS = [
    "pre_vote False",
    "lease_reads True",
    "keep_entries 0",
    "max_batch_entries 1",
    "max_inflight 1",
    "max_inflight_bytes 1",
    "max_waiting 1",
    "snapshot_piece_bytes 10",
]
KINDS = ["AppendEntries", "AppendEntriesReply", "RequestVote", "RequestVoteReply", "PreVoteReply", "TimeoutNow"]


def random_scene(seed):
    """Some of its lines may be slips."""
    chance = Random(seed)
    voters = list("abcde"[: chance.choice([1, 2, 3, 3, 3, 4, 5])])
    strangers = ["x"] if chance.random() < 0.3 else []
    lines = [f"config {setting}" for setting in SETTINGS if chance.random() < 0.3]
    if chance.random() < 0.2:
        for name in voters:
            terms = sorted(chance.choices([1, 1, 2, 3], k=chance.randrange(3)))
            lines.append(f"disk {name} term {chance.randint(1, 4)} log {' '.join(map(str, terms))}")
        # If these disks are refused, the scene begins with others.
        lines.append(f"cluster {' '.join(voters)} + {' '.join(strangers)}")
        lines += [f"disk {name} term 4 log" for name in voters]
    lines.append(f"cluster {' '.join(voters)} + {' '.join(strangers)}")
    rare = chance.sample(sorted(VERBS.keys() - BEGINNING.verbs.keys()), k=8)
    for number in range(chance.choice([10, 30, 60])):
        name = chance.choice(rare if chance.random() < 0.5 else USUAL)
        words = [name]
        for parameter in VERBS[name].parameters:
            if parameter.is_optional and chance.random() < 0.5:
                break
            words.append(random_word(chance, parameter.form, voters + strangers, number))
        lines.append(" ".join(words))
    return [*lines, "settle"]


def random_word(chance, form, servers, number):
    some = ",".join(chance.sample(servers, k=chance.randint(1, len(servers))))
    choices = {
        "SERVER": servers,
        "OTHER": servers,
        "SERVERS": [some, *servers],
        "GROUPS": [some],
        "FROM->TO": [f"{chance.choice(['', *servers])}->{chance.choice(['', *servers])}"],
        "COUNT": ["1", "2", "3"],
        "WHICH": ["1", "2", "3", *KINDS, "AppendEntries:2"],
        "NUMBER": ["1", "2", "9"],
        "BYTES": ["5", "5000"],
        "TIME": ["0.01", "0.15", "0.6", "1", "2", "7"],
        "RATE": ["1", "1.099"],
        "LABEL": [f"w{number}"],
        "KIND": KINDS,
        "SESSION#NUMBER": ["2#1", "2#2", "3#1"],
        "WORD": ["INCR n", "GET n", "NONSENSE"],
    }
    return chance.choice(choices.get(form, [form]))
