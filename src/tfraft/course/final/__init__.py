"""The final step: students write the whole node on `send`, timers and `save`, and it is judged from outside.

program     a Python file as the program of a server: `me`, and what a call has done
command     the same for a process that speaks JSON lines, in any language
languages   the languages that have a starter; `builds` and `run_compiler` compile a node in one of them
values      a student's value as JSON, and its size
symptoms    what can be seen to be wrong, its rule, and the advice for it
guarantees  Figure 3.2, checked after each call with what the servers show
promises    whether each server keeps its term, its vote and its saved entries
witnesses   whether enough servers had a part in an answer
network     servers, clocks, disks and clients in simulated time
moves       what scenes are made of, the audit at the end of each run, and its continuations after crashes
plays       the runs of the scenes, with `past_plays`, `repair_plays` and `client_plays`
scenes      the scenes by milestone, and random runs
milestones  what students write for each milestone, and its hints
search/     one fault at each kind of event, for mistakes that no scene aims at
long_logs   moves that write until a node takes a snapshot, for `snapshot_scenes`
cost        messages and bytes per write, and the scenes about waste
order       whether the answers of the clients are linearizable
answers     the symptom if they are not
failures    plays one run, and finds its failures
picture     labels for messages and entries of the student's design
story       the sentences, messages, prints and trace of a failed run
stalls      where the progress of a stalled run has ended, and what is missing
advice      where to look for the cause
verdict     runs all of this, and chooses the failure to explain
live        a running cluster of these nodes, for the prompt and the dashboard

The cluster cannot read the student's messages, so it cannot compare them with rules. Instead, each scene creates the
situation in which a mistake does harm, with the same means for every design: it cuts links, stops clocks, crashes
servers and repeats old messages.
"""
