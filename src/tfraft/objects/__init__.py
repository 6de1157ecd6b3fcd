"""Replicated objects: Python classes whose fields are in the store, and whose methods run on the leader.

A method is a script in another language. The caller sends `EVALMETHOD object method arguments`, the leader runs the
method on a draft, and the log gets its writes and its reply (see `store/scripting/effects.py`). So other servers never
run it, methods need not be deterministic, and a change of their code does not change what the log means.

A method does what it would do on a plain object, or it raises and changes nothing.

    definition.py   what a class declares: fields, commands and queries; `defaults.py` and `class_state.py` add to it
    values.py       how values are checked against their types, and encoded as JSON; `keys.py` does that for keys
    forms.py        what JSON does not say about a value; `records.py` has what differs between kinds of records
    hooks.py        validators, which judge what comes in, but not what was stored
    rebuilding.py   decodes stored records and unions part by part, with `models.py` and `type_parts.py`
    fields.py       the fields during a call, made of `views.py`, `entries.py` and `hashes.py`, checked by `layout.py`
    sharing.py      objects that are stored in several places
    shapes.py       what differs between versions of a type; `stored_shapes.py` keeps that for the data
    runner.py       the leader's side of a call, which `user_code.py` runs; `pending.py` collects the writes of several
    arguments.py    decodes the arguments on the leader; `losses.py` finds what another version of a type would lose
    needs.py        whether a server may run a call during a deploy, or must pass leadership on
    migration.py    converts the data to a new schema, apart from the calls
    calls.py        the caller's side
    raised.py       how an exception gets from one to the other

`tfraft.embedded` adds the ways to reach a cluster, and so makes the public class `Replicated`.
"""
