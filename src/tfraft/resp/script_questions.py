"""Answers the commands about the server that scripts may call, such as INFO and PUBSUB."""

from tfraft.resp.commands import registry
from tfraft.resp.reply_queue import ReplyQueue
from tfraft.resp.state import ClientState, ConnectionInfo, QueuedTransaction, ServerState
from tfraft.store.scripting.calls import WRONG_COUNT


def answer_script(server: ServerState, words: list[bytes]) -> bytes:
    """The reply to a connection command that every user may call. As in a transaction, it cannot wait."""
    command = registry.resolve(registry.CONNECTION_COMMANDS[words[0].upper()], words)
    if isinstance(command, bytes):
        return WRONG_COUNT
    identity = ConnectionInfo(0, "", "", server.loop.time())
    client = ClientState(server, identity, ReplyQueue(server.statistics, lambda: None), lambda: None)
    client.transaction = QueuedTransaction()
    return command.run_at_once(client, words)
