"""Says what the missing rule would have done. The player of scenes finds the difference, and this puts it in words."""

import re
from collections.abc import Iterator
from typing import Final

from tfraft.core.messages import AppendEntriesReply
from tfraft.core.state import Role
from tfraft.learn.puzzles.game import Game
from tfraft.learn.puzzles.scene_text import SceneText
from tfraft.learn.puzzles.words import request_words
from tfraft.testing.lab.harm import NEVER_EXECUTED, Judge
from tfraft.testing.lab.lab import Done, Read
from tfraft.testing.scenes.comparison import LineDifference
from tfraft.testing.scenes.effect import Answered, Changed, SentPacket
from tfraft.testing.scenes.player import Player

_PAST: Final = {
    "has": "had",
    "is": "was",
    "ends at 0 of term 0, its own at": "was empty, and its own ended with entry",
    "ends at": "ended with entry",
    "its own at": "and its own with entry",
}
"""Turns the reason for a refusal into the past."""


def moral_of(game: Game, text: SceneText, end: int, judge: Judge) -> str:
    """The sentence for the lines before `end`, which have done harm under this judge."""
    player = Player(lambda line: None, bug=game.activated)

    def lines_up_to_the_difference() -> Iterator[str]:
        for line in text.lines[:end]:
            if player.difference is None:
                yield " ".join(line.words)

    player.play(lines_up_to_the_difference())
    if player.difference is None or player.bug_acts_at is None:
        return "The same happens without this bug. If the core is unchanged, please report that."
    move = text.count_moves(player.bug_acts_at)
    action, reason = _instead(player.difference, judge)
    reason = reason or (game.puzzle.since if game.puzzle else "")
    beginning = "With the rule" if game.puzzle else "Without the bug"
    return f"{beginning}, {action} at move {move}{reason and f', since {reason}'}. That is the first difference."


def _instead(difference: LineDifference, judge: Judge) -> tuple[str, str]:
    """What the correct core would have done, and its reason if it gives one."""
    for effect in difference.correct[:2]:  # A server may change before it replies.
        match effect.about:
            case _ if effect in difference.buggy:
                pass
            case SentPacket(packet, refusal) if refusal:
                reason = re.sub(rf"\b({'|'.join(_PAST)})\b", lambda word: _PAST[word[0]], refusal)
                return f"{packet.sender} would have refused {packet.receiver}", reason
            case SentPacket(packet) if isinstance(packet.message, AppendEntriesReply) and not packet.message.success:
                return f"{packet.sender} would have refused the AppendEntries of {packet.receiver}", ""
            case Answered(name, handle, outcome) if not isinstance(outcome, Done | Read):
                if outcome.status in NEVER_EXECUTED:
                    return f"{name} would have refused {request_words(handle, judge)}", ""
    if not difference.buggy:
        return "more would have happened", ""
    match difference.buggy[0].about:
        case Answered(name, handle):
            answers = [one.about for one in difference.correct if isinstance(one.about, Answered)]
            if any(answer.handle == handle for answer in answers):
                return f"{name} would have answered {request_words(handle, judge)} later or differently", ""
            return f"{name} would have held back its answer to {request_words(handle, judge)}", ""
        case Changed(name) as wrong:
            return f"{name} would not have {_change(wrong)}", ""
        case SentPacket(packet):
            return f"{packet.sender} would not have sent that message to {packet.receiver}", ""
    return "the servers would have acted differently", ""


def _change(wrong: Changed) -> str:
    _, before, after = wrong
    if after.role is not before.role:
        return "become the leader with those votes" if after.role is Role.LEADER else f"become a {after.role.value}"
    if after.last_index > before.last_index:
        return f"appended entry {after.last_index}"
    if after.commit_index > before.commit_index:
        return f"committed entry {after.commit_index}"
    return "changed like that"
