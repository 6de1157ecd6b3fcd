"""For teachers: a package without answers, and grades for a folder of submissions.

starter      removes solutions and hints, and writes the package for a class
submissions  finds each student's file in a folder
sandbox      runs a process with limits, in bubblewrap if it works
transcript   records what a student's code does, and repeats that without the code
worker       the two processes of a submission: one records, the other judges
grading      runs them for all submissions
overview     the results as CSV and HTML

Code that shares a process with the check can change the check. So the process that runs a submission only delivers a
transcript of its calls, and a second process, which never runs it, plays the check again with that transcript.
"""
