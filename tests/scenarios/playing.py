"""Plays the text of a scene."""

from tfraft.testing.scenes.player import Player


def play(text):
    """The lines of the output without the verdict, and the verdict."""
    output = []
    verdict = Player(output.append).play(text.splitlines())
    return output[:-1], verdict


def effects_of_last_line(*lines):
    output, _ = play("\n".join(lines))
    last_command = max(number for number, line in enumerate(output) if not line.startswith(" "))
    return [line.strip() for line in output[last_command + 1 :]]
