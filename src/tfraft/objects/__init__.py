"""Replicated objects: Python classes whose fields are in the store, and whose methods run on the leader.

A method is a script in another language. The caller sends `EVALMETHOD object method arguments`, the leader runs the
method on a draft, and the log gets its writes and its reply (see `store/scripting/effects.py`). So other servers never
run it, methods need not be deterministic, and a change of their code does not change what the log means.

    definition.py   what a class declares: fields, commands and queries
    values.py       how values are checked against their types, and encoded as JSON
    fields.py       the fields during a call: they read the store, and collect the changes
    runner.py       the leader's side of a call
    calls.py        the caller's side
    raised.py       how an exception gets from one to the other

`tfraft.embedded` adds the ways to reach a cluster, and so makes the public class `Replicated`.
"""
