"""The course "Write your own Raft" in a browser, with the engine of `tf-raft learn`.

build        makes the folder of static files
task         formats the task of a step
checks.py    runs in the sandbox, in Python
page/        the page: `main.js` starts it, `python.js` and `sandbox.js` run Python without access to the page
"""
