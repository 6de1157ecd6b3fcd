"""The puzzles: a page on which a scene is played by clicks. Its scripts are in `lessons/tab/puzzles/`.

The text of the scene is the only state, and the address holds it. After each click, `board_of` plays it from the start,
and returns all that the page shows. Each button comes with the line that it appends, or with the text that it leads to.
So the page knows neither a rule of Raft nor a verb.

    board       that function
    puzzle      the twelve puzzles
    game        what an address asks for: a card, a bug, and a scene
    scene_text  a text with a place at which it is paused
    replay      plays a text within limits, since it may come from a stranger's link
    narrator    tells what the last move has done
    picture     the servers, their logs and their messages
    moves       the moves that are possible
    words       messages and answers in plain words
    moral       what the missing rule would have done
"""
