"""Serves the files of the page, so that a browser never mixes modules of two versions.

The page loads its modules and styles from /static/VERSION/, where VERSION is a hash of all files. Each version has its
own URLs, so browsers can cache these files forever. The same files are also available without a version, for links and
programs: browsers then check each time whether they have changed.
"""

import mimetypes
import re
from functools import cache
from hashlib import sha256
from pathlib import Path
from typing import Final

from starlette.datastructures import MutableHeaders
from starlette.responses import Response
from starlette.routing import Mount
from starlette.staticfiles import StaticFiles
from starlette.types import ASGIApp, Message, Receive, Scope, Send

STATIC: Final = Path(__file__).parent / "static"
_REFERENCE: Final = re.compile(r'(?<=(?:ref|src)=")(?=[\w/]+\.(?:css|js|svg)")')
"""Matches the start of a relative URL of a style, a script or an image, in `href="…"` or `src="…"`."""
_FORK: Final = re.compile(r"/forks/[0-9]+$")
"""The end of the path of a fork."""

# The registry of Windows may call these text/plain, and browsers then refuse them.
mimetypes.add_type("text/javascript", ".js")
mimetypes.add_type("text/css", ".css")
mimetypes.add_type("image/svg+xml", ".svg")


class PageFiles(StaticFiles):
    """The files, with this `Cache-Control` header."""

    def __init__(self, cache_control: str) -> None:
        super().__init__(directory=STATIC)
        self._cache_control = cache_control

    async def get_response(self, path: str, scope: Scope) -> Response:
        """The file; raises HTTPException if it does not exist."""
        response = await super().get_response(path, scope)
        response.headers["Cache-Control"] = self._cache_control
        return response


def page_files() -> list[Mount]:
    """The routes of the files; the last one matches every path."""
    return [
        Mount(f"/static/{version()}", PageFiles("private, max-age=31536000, immutable")),
        Mount("/", PageFiles("no-cache")),
    ]


def index_page(root_path: str, name: str = "index.html") -> str:
    """The page with references to the current version of the files.

    A fork uses the URLs of the original cluster, which the browser has cached: otherwise its first election would be
    over before the page is loaded."""
    above = "../../" if _FORK.search(root_path) else ""
    return _REFERENCE.sub(f"{above}static/{version()}/", (STATIC / name).read_text(encoding="utf-8"))


@cache
def version() -> str:
    """A hash of the names and contents of all files."""
    digest = sha256()
    for path in sorted(path for path in STATIC.rglob("*") if path.is_file()):
        content = path.read_bytes()
        digest.update(f"{path.relative_to(STATIC).as_posix()} {len(content)}\n".encode() + content)
    return digest.hexdigest()[:16]


def without_caching(app: ASGIApp) -> ASGIApp:
    """Wraps `app` so that responses are not cached, unless they say otherwise."""

    async def serve(scope: Scope, receive: Receive, send: Send) -> None:
        async def send_with_header(message: Message) -> None:
            if message["type"] == "http.response.start":
                MutableHeaders(scope=message).setdefault("Cache-Control", "no-store")
            await send(message)

        await app(scope, receive, send_with_header)

    return serve
