"""Replicated objects: Python classes whose fields are in the store, and whose methods run on the leader.

A method is a script in another language. The caller sends `EVALMETHOD object method arguments`, the leader runs the
method on a draft, and the log gets its writes and its reply (see `store/scripting/effects.py`). So other servers never
run it, methods need not be deterministic, and a change of their code does not change what the log means.

A method does what it would do on a plain object, or it raises and changes nothing.

    definition.py   what a class declares: fields, commands and queries; `defaults.py` and `class_state.py` add to it
    calls.py        the caller's side of a call
    runner.py       the leader's side, with `arguments.py`, `once.py` and `user_code.py`
    raised.py       how an exception gets from one to the other
    in_memory.py    both sides without a cluster
    values/         how values are checked against their types, and encoded as JSON
    fields/         the fields during a call, and the hashes in which they are stored
    deploys/        the rule for two versions of a class, the search for a server that has one, and migrations

`tfraft.embedded` adds the ways to reach a cluster, and so makes the public class `Replicated`.
"""
