"""The final step: students write the whole node on `send`, timers and `save`, and only its answers are judged.

program     the student's file as the program of a server: `me`, and what a call has done
network     servers, clocks, disks and clients in simulated time
moves       what scenes are made of, and the audit at the end of each run
scenes      the scenes that show typical mistakes, random runs, and the hints
verdict     runs all of them, and gives the answers of the clients to the linearizability checker
live        a running cluster of these nodes, for the prompt and the dashboard

The cluster cannot read the student's messages, so it cannot compare them with rules. Instead, each scene creates the
situation in which a mistake does harm, with the same means for every design: it cuts links, stops clocks, crashes
servers and repeats old messages.
"""
