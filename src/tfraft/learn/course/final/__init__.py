"""The final step: students write the whole node on `send`, timers and `save`, and it is judged from outside.

program     a Python file as the program of a server: `me`, and what a call has done
command     the same for a process that reads and writes JSON lines, in any language
log_decoder decodes only the new entries of the log that such a process shows
error_output
            finds the cause in the output of a failed build or a crashed process
languages   the languages that have a starter; `builds` and `run_compiler` compile a node in one of them
values      a student's value as JSON, and its size
symptoms    what can be seen to be wrong, its rule, and the advice for it
guarantees  Figure 3.2, checked after each call with what the servers show
promises    whether each server keeps its term, its vote and its saved entries
witnesses   whether enough servers took part in an answer
client_call a request of a client, and its answer
network     servers, clocks, disks and clients in simulated time
scenarios/  the scenes by milestone, their runs, and the actions of which the runs are made
milestones  what students write for each milestone, and its hints
search/     injects one fault at each kind of event, to find mistakes that no scene tests
order       whether the answers of the clients are linearizable
answers     the symptom if they are not
failures    plays one run, and finds its failures
picture     labels for messages and entries of the student's design
story       the sentences, messages, prints and trace of a failed run
stalls      where the progress of a stalled run has ended, and what is missing
differences the first call in which a follower stores something else than its leader has
advice      where to look for the cause
verdict     runs all of this, and chooses the failure to explain
live        a running cluster of these nodes, for the prompt and the dashboard

The cluster cannot read the student's messages, so it cannot compare them with rules. Instead, each scene creates the
situation in which a mistake does harm, with the same means for every design: it cuts links, stops clocks, crashes
servers and repeats old messages.

Students write the node in milestones, such as elections. A *symptom* is a kind of failure, and a finding reports that a
run had it. A *moment* is a position in a run, counted in events. As in our core, a turn is one call with its effects,
here of the student's code. A node may show its log and its vote to the check, but need not. Each run ends with the
*audit*, which heals the cluster, and reads and writes at each server.
"""
