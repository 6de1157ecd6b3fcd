"""The course in which students write their own Raft, step by step. A small cluster checks their code.

server      a server, its log, and the messages between servers
student_api a server as the student sees it: the argument `me` of all functions
source      the text of the student's file, and what its lines do
student     loads that file, and calls its functions
ran_lines   records which of its lines run
own_modules gives each server its own copy of the student's modules
node_sources
            the source files in the folder of a whole node
steps/      the first five steps, and their check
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
check_process
            runs a check in a separate process, with time limits
live/       a running cluster with the student's functions, for the prompt and the dashboard
files/      what students start with, and a solution for each step

A student begins each step of the course with a starter file. Its scenes are scripted situations, for which the check
runs a cluster once or several times. The check enforces the rules of the step, on which the guarantees of Raft depend.
It reports a broken rule as a mistake, with the harm that it does to the cluster: two leaders, a lost write, or no
progress.

The checks imitate raft.tla: a cluster is a list of servers and the messages in flight, and any message may arrive next,
twice, or never. There is no clock, so a failing plan is short, and the same on every machine. Nothing here needs a
compiled package other than msgspec.
"""
