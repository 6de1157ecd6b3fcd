"""`make planted` is rarely run, so this notices when the source no longer has the text of a mistake."""

from tests.project.mutants.planted import main


def test_each_mistake_can_be_planted(capsys):
    assert (main(["--outdated"]), capsys.readouterr().out) == (0, "")
