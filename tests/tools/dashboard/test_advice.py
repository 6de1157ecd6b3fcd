"""Advice in a browser names no options and no commands of the prompt."""

import re

import pytest

from tfraft.clusters.answer_check import raise_unless_ok
from tfraft.core.requests import Answer, AnswerStatus
from tfraft.errors import OutcomeUnknown
from tfraft.learn.course.steps.check import Report
from tfraft.learn.course.syllabus import SYLLABUS
from tfraft.learn.course.tried import meaning_of_a_pass
from tfraft.tools.dashboard.problems import problem_of
from website.course.task import task_and_code


@pytest.mark.parametrize("name", SYLLABUS)
def test_course_in_a_browser_names_no_option_or_terminal_command(name):
    step = SYLLABUS[name]
    report = Report(passed=[], failed=[], seeds=1, wanted_seeds=1, failure=None)
    texts = [*task_and_code(step.start), *step.hints, *meaning_of_a_pass(step, report, has_options=False)]
    assert re.findall(r"--[a-z]+|tf-raft learn.*", "\n".join(texts)) == []


def test_timeout_of_a_change_names_no_command_of_the_prompt():
    with pytest.raises(OutcomeUnknown) as raised:
        raise_unless_ok(Answer(AnswerStatus.TIMEOUT), "n4 was not added")
    assert problem_of(raised.value).detail == "no answer in time. The change may still happen."


@pytest.mark.parametrize("error", [OutcomeUnknown(), TimeoutError()])
def test_unknown_outcome_warns_that_a_read_proves_nothing(error):
    assert problem_of(error).hint == "if you repeat it, it may run twice, whatever a read shows"
