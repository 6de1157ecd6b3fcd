"""Step 3, persistence (§3.8 and Figure 3.1 of Ongaro's dissertation).

A server can stop at any time and start again later. Then it has only what is on its disk. The others rely on what it
told them before: a vote that it forgets could be given twice, and an entry that it forgets could be lost although it
is committed.

This file continues your code from the first two steps, which never saves anything. Your task is to save what is needed,
early enough, and to write on_restart. These are new:

    me.save(value)          writes a value to the disk, in place of the one before: a dict, a list, ...
    me.log                  the log, a list of entries; you can also set it
    me.append_command(command)      adds an entry of the current term with a client's command

and all that `me` had in the first two steps.

    tf-raft learn check persistence         test this file
    tf-raft learn hint persistence          a hint, and one more each time
"""


def on_restart(me, saved):
    """The server starts again. `saved` is what you saved last. If you never saved anything, this is not called.

    At first me.current_term is 0, me.voted_for is None, and the log is empty.

    - A server starts again with the term, the vote and the log that it had.
    - So your functions of the first two steps save these three whenever one changes, and before others can rely on
      it: before they ask for votes, grant a vote, or accept entries."""


def on_client_request(me, command):
    """You are the leader, and a client has sent a command.

    - The leader appends the command, and saves its log: it counts itself among the servers that have the entry."""
    me.append_command(command)
