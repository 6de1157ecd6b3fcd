"""The introduction and the lessons. `tf-raft start` serves them at /learn/, and the site runs them with Pyodide.

Each browser tab has its own worker, a Python interpreter that runs the cluster of its lesson.

tab/            the scripts of the page; `tab/guide/` has the texts, experiments and exercises
page            the HTML of the page
puzzles_page    the HTML of the puzzles, which use the same workers
dashboard       the dashboard of `tf-raft start`, which also serves the lessons
app             the routes below /learn/
worker_pool     starts a worker process for each tab
worker          the program of that process
cluster         the cluster of a lesson
stoppable_time  lets time stand still for that cluster
bug_stories     the bug of each lesson, played until it does harm; `stage` records it
runs            runs of the museum and the simulator
"""
