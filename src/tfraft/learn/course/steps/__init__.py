"""The first five steps of the course, and the small cluster that checks a student's functions.

world       a cluster that performs one action at a time
guarantees  what is checked in this cluster after every call, whichever function ran
liveness    the check that this cluster does not get stuck
runs        plays scripted scenes and random runs on this cluster, and shrinks a failing run
election, log, persistence, snapshots, membership
            the five steps, each with its rules, the scenes that show typical mistakes, and its hints
order       these steps in their order
observers   record a run as sentences and as a trace
edits       small edits of the student's code
diagnosis   finds the harm of a mistake, and uses those edits to find the line that causes it
check       checks a file with all of these, and explains the first mistake
"""
