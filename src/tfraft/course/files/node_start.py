"""Step 6, the whole node (Figure 3.1 and §6.3 of Ongaro's dissertation; Figure 2 and §8 of the paper).

So far, the cluster has sent your messages and run your timers. Now you write all of it: a key-value store on Raft, with
elections, the log and persistence, but without membership changes. You design the messages yourself. The
check judges what clients see, while servers crash and messages are late, arrive twice, or never.

Every server loads this file for itself, and runs the four functions below. `me` has only this:

    me.server_id            its name, such as "s1"
    me.servers              the names of all servers, with its own
    me.send(name, message)  sends a copy of any value, such as a dict, to a server or a client
    me.set_timer(name, ms)  calls on_timer once after this time; replaces the timer of the same name
    me.cancel_timer(name)   stops a timer
    me.now                  its clock in milliseconds
    me.save(value)          writes a copy of any value to the disk, in place of the one before
    me.role                 you set it to "follower", "candidate" or "leader"; clients look for the leader by it
    me.current_term         you set it; the check uses it to aim its faults

Add any other attributes, such as me.log. For random numbers, use the module `random`.

A server can crash at any moment, even between a send and the save that follows it. A clock can stand still for a while.
In a healthy network a message takes 10 ms, so heartbeats every 50 ms and election timeouts of 150 to 300 ms work well;
keep timeouts below one second. A healthy cluster must keep its leader, and any majority must answer within 20 s, even
if old messages keep arriving.

A client numbers its requests 1, 2, 3, and sends each one again, to any server, until it has an answer. Execute it only
once. A server that is not the leader may ignore it. The commands and their results are:

    ("GET", key)            the value, or None if there is none
    ("SET", key, value)     "OK"
    ("APPEND", key, text)   the length of the value after the text was added to its end; a missing value is empty

The check sends only ASCII, so a length in bytes and one in characters are the same. Snapshots are optional, and are
judged if you add --snapshots.

The check has four milestones: elections, log, crashes and clients. Work in that order; it shows what you print.

    tf-raft learn check node        test this file
    tf-raft learn debug node        step through a run, with your prints and the attributes of `me`
    tf-raft learn hint node         a hint, and one more each time
"""


def on_start(me, saved):
    """The server starts, with an empty memory and no timers. `saved` is what you saved last, or None."""


def on_timer(me, name):
    """The timer of this name has elapsed."""


def on_message(me, sender, message):
    """A message of the server `sender` has arrived."""


def on_request(me, client, number, command):
    """A client sends a command. Answer now or later with me.send(client, {"number": number, "result": result})."""


def on_inspect(me):
    """Optional: return your log and commit index. The picture then shows them, and Figure 3.2 is checked on them.

    The log is a list that begins with entry 1. Each entry has its term as its first item, or under the name `term`.
    With snapshots, also return the number of entries discarded before the log; the commit index includes them."""
