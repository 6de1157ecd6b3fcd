"""The course in which students write their own Raft, step by step. A small cluster checks their code.

server      a server, its log, and the messages between servers
student_api a server as the student sees it: the argument `me` of all functions
source      the text of the student's file, and what its lines do
student     loads that file, calls its functions, and records which lines ran
own_modules gives each server its own copy of the student's modules
world       a cluster that performs one action at a time
guarantees  what is checked in this cluster after every call, whichever function ran
liveness    the check that this cluster does not get stuck
runs        plays scripted scenes and random runs on this cluster, and shrinks a failing run
election, log, persistence, snapshots, membership
            the five steps, each with its rules, the scenes that show typical mistakes, and its hints
steps       these steps in their order
final/      the sixth step, in which students write the whole node
debugger/   steps through a run of such a node
syllabus    all six steps, and the check for each
classroom/  the course without answers, and grades for a folder of submissions
carry       begins the file of a step with the student's code from earlier ones
starters    recognises a starter in which nothing is written yet
guidance    says what to write next
tried       lists what a passed check has tried, and what it has not
printed     collects what the student's code prints
time_limit  ends a process whose student's code takes too long
observers   record a run as sentences and as a trace
edits       small edits of the student's code
diagnosis   finds the harm of a mistake, and uses those edits to find the line that causes it
check       checks a file with all of these, and explains the first mistake
check_process
            does the same in a separate process, with time limits
node        a server that runs the real store with the student's functions
cluster     a running cluster of such servers, for the prompt and the dashboard
files/      what students start with, and a solution for each step

A student begins each step of the course with a starter file. A *scene* is a scripted situation, for which the check
runs a cluster once or several times. The check enforces the rules of the step, on which the guarantees of Raft depend.
It reports a broken rule as a mistake, with the harm that it does to the cluster: two leaders, a lost write, or no
progress.

The checks imitate raft.tla: a cluster is a list of servers and the messages in flight, and any message may arrive next,
twice, or never. There is no clock, so a failing plan is short, and the same on every machine. Nothing here needs a
compiled package other than msgspec.
"""
