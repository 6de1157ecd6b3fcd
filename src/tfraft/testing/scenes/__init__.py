"""A *scene* is a text that moves the real core by hand: no message arrives and no timer expires unless a line says so.

    grammar       how a line is read: a verb and its arguments
    beginning     the verbs before the servers run
    verbs         all other verbs
    scene         plays lines, without any output. The search of `make safety` uses it.
    player        plays a scene for a reader, and gives the verdict
    comparison    finds where a bug acts, by playing the same lines without it
    stage         collects the effects of a line, and the steps of a trace
    effect        an effect as text, with the facts behind it
    notation      servers, messages and answers as text
    sessions      requests to the real store

The command is `tf-raft scene`, and the scenes that come with it are in `learn/scenes/`.
"""
