"""A way to win each puzzle with the buttons of the page, as the lines that those append."""

from tfraft.learn.puzzles.board import board_of

ELECT_S1 = "timeout s1; deliver"

_SOLUTIONS = {
    "writes-are-acknowledged-when-they-are-appended": f"{ELECT_S1}; propose s1 w1",
    "followers-answer-reads": f"{ELECT_S1}; cut s3; propose s1 w1; deliver; query s3 r1",
    "a-second-candidate-gets-a-vote-too": "timeout s1; timeout s2; deliver s1->s3 RequestVote;"
    "deliver s3->s1 RequestVoteReply; deliver s2->s3 RequestVote; deliver s3->s2 RequestVoteReply",
    "half-of-an-even-number-is-a-quorum": "timeout s1; deliver s1->s2 RequestVote; deliver s2->s1 RequestVoteReply;"
    "timeout s3; deliver s3->s4 RequestVote; deliver s4->s3 RequestVoteReply",
    "any-log-is-good-enough": f"{ELECT_S1}; cut s3; propose s1 w1; deliver; heal; timeout s3; deliver ->; deliver ->",
    "votes-of-an-older-term-are-counted": "timeout s1; deliver s1->s3 RequestVote; timeout s1; timeout s3;"
    "deliver s3->s2 RequestVote; deliver s2->s3 RequestVoteReply; deliver s3->s1 RequestVoteReply",
    "a-vote-that-comes-twice-counts-twice": "timeout s1; deliver s1->s2 RequestVote; late s2->s1 RequestVoteReply 1;"
    "deliver s2->s1 RequestVoteReply; cut s1; timeout s3; deliver",
    "reads-ask-nobody": f"{ELECT_S1}; cut s1; timeout s2; deliver; propose s2 w1; deliver; query s1 r1",
    "logs-are-compared-by-length-first": "cut s1; timeout s2; deliver; timeout s1; heal; timeout s1; deliver",
    "the-entry-before-is-not-checked": f"{ELECT_S1}; timeout s1; deliver",
    "a-change-needs-no-entry-of-the-term": f"{ELECT_S1}; cut s1; force s1 s2; timeout s2; deliver ->; deliver ->;"
    "cut s4; force s2 s1; deliver; heal; crash s2; crash s1; restart s1; timeout s1; timeout s1; deliver",
    "entries-of-older-terms-are-committed-by-counting": "timeout s1; deliver ->; deliver ->; cut s3; deliver ->;"
    "deliver ->; deliver ->; deliver ->; cut s1; heal; crash s1; timeout s3; deliver",
}
SOLUTIONS = {bug: [line.strip() for line in text.split(";")] for bug, text in _SOLUTIONS.items()}


def offered(board):
    """The lines of all buttons."""
    letters = [letter for server in board.servers for letter in server.inbox]
    return [move.line for owner in [board, *board.servers, *letters] for move in owner.moves]


def after(lines, **game):
    """The board of a game after these further lines."""
    return board_of({**game, "scene": board_of(game).played + "".join(f"{line}\n" for line in lines)})
