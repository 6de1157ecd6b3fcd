"""The museum of bugs: mistakes in Raft, as patches to the real code, which the simulator must find.

    exhibit, registry   a bug as a patch of correct code; all bugs by chapter
    titles              the title of each bug, for the command and the website
    scripted_cluster    a simulated cluster that is controlled by a script
    script, disk_scripts
                        the scripts that reproduce the bugs
    bug_search          searches for a bug, stores the results, and shows the shortest run with the bug

Each other module is a chapter. It first saves the functions that its bugs wrap, as `correct_…`. Then come its scripts,
and then its bugs.

The command is `tf-raft museum`. A bug that is not found reveals a gap in the simulator.

The docstring of each bug is its description, which the command and the website show to users.
"""
