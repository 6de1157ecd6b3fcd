"""Correct nodes that take a check much longer than the solution does."""

from tests.learn.course.final.nodes import JAVASCRIPT, TEXTBOOK, edited

DEEP_COPIES = edited(
    TEXTBOOK,
    *("import random", "import copy\nimport random"),
    *('"log": me.log}', '"log": copy.deepcopy(me.log)}'),
    *("(me.current_term, client, number, command)", "[me.current_term, client, number, list(command)]"),
    *("def reset_timer", "def on_inspect(me):\n    return copy.deepcopy(me.log), me.commit_index\ndef reset_timer"),
)

POLLING = edited(
    JAVASCRIPT,
    "class Raft extends",
    "const PERIODS = { election: 10, apply: 10, heartbeat: 100 };\nclass Raft extends",
    "    this.commitIndex = 0;\n",
    "    this.commitIndex = this.known = 0;\n    for (const name in PERIODS) this.setTimer(name, PERIODS[name]);\n",
    *('this.setTimer("election", 150 + 150 * this.random)', "this.deadline = this.now + 300 + 300 * this.random"),
    "  onTimer(name) {\n",
    '  onTimer(name) {\n    this.setTimer(name, PERIODS[name]);\n    if (name === "apply") this.apply(this.known);\n',
    *('name !== "election" ||', 'name !== "election" || this.now < this.deadline ||'),
    *('    this.setTimer("heartbeat", 50);\n', ""),
    *("  commit(index) {\n", "  commit(index) { this.known = Math.max(this.known, index); }\n  apply(index) {\n"),
)
"""In JavaScript, with three loops that always run, as many solutions in Go have them."""
