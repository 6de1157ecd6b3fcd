"""For teachers: a package without answers, and grades for a folder of submissions.

starter      removes solutions and hints, and writes the package for a class
stored_files reads folders and zip archives
exports      finds each student's files in an export of Moodle or Canvas, or in a folder
submissions  finds the file of the step among them
programs     finds a whole node in another language among them, and leaves out the output of earlier builds
runtimes     fits Java, Go and Node.js into the memory limit
toolchains   finds the folders that a compiler needs, also behind a version manager
sandbox      runs a process with limits, in bubblewrap if it works
transcript   records what a student's code does, and repeats that without the code
worker       the two processes of a submission: one records, the other judges
grading      runs these two processes for all submissions
probes       nodes that are known to run, in each language
self_test    grades the probes first, and warns if no submission of a class runs
overview     the results as CSV and HTML
feedback     a text for each student

Code that shares a process with the check can change the check. So the process that runs a submission only delivers a
transcript of its calls, and a second process, which never runs it, plays the check again with that transcript.
"""
