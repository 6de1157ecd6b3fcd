"""Replies as the prompt and the page show them: typed as in redis-cli, and without control characters."""

from tfraft.store.replies import ErrorReply, Reply, Simple, format_float
from tfraft.support.terminal.escapes import escaped, quoted


def typed(reply: Reply, indent: str = "") -> str:
    """`reply` with a visible type: an empty string, a missing value and the number 2 all look different."""
    match reply:
        case Simple(text):
            return escaped(text)
        case ErrorReply(code, message):
            return escaped(f"(error) {code} {message}")
        case bool():
            return "true" if reply else "false"
        case int():
            return f"(integer) {reply}"
        case float():
            return f"(double) {format_float(reply)}"
        case None:
            return "(nil)"
        case bytes():
            return quoted(reply)
        case []:
            return "(empty list)"
        case list():
            items = []
            for number, member in enumerate(reply, start=1):
                label = f"{number}) "
                items.append(label + typed(member, indent + " " * len(label)))
            return f"\n{indent}".join(items)
