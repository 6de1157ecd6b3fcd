"""Frames of HTTP/2 (RFC 9113), for tests that need bytes that a gRPC client would not send."""

DATA = 0
HEADERS = 1
SETTINGS = 4
PING = 6
ACK = 1
END_HEADERS = 4


def http2_frame(kind, payload=b"", flags=0, stream=0):
    return len(payload).to_bytes(3, "big") + bytes([kind, flags]) + stream.to_bytes(4, "big") + payload


PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + http2_frame(SETTINGS)


def incomplete_call(method, data):
    """A connection with a gRPC call whose message begins with `data`, and lacks its last byte."""
    headers = {
        ":method": "POST",
        ":scheme": "http",
        ":path": f"/tfraft.RaftNode/{method}",
        ":authority": "localhost",
        "content-type": "application/grpc",
        "te": "trailers",
    }
    block = b"".join(b"\0" + _literal(name) + _literal(value) for name, value in headers.items())
    message = b"\0" + (len(data) + 1).to_bytes(4, "big") + data
    frames = [
        http2_frame(SETTINGS, flags=ACK),  # The settings of the server allow large frames.
        http2_frame(HEADERS, block, END_HEADERS, stream=1),
        http2_frame(DATA, message, stream=1),
    ]
    return PREFACE + b"".join(frames)


def _literal(text):
    """A short string in a header (RFC 7541 §5.2)."""
    return bytes([len(text)]) + text.encode()
