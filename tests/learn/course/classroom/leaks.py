"""Finds solutions and hints in built files."""

import html
import io
import json
import re
from zipfile import ZipFile, is_zipfile

from tfraft.learn.course.syllabus import SYLLABUS


def secrets():
    """The beginning of each hint, the title of each solution, and each of its longer lines that no starter has."""
    starters = "".join(step.start for step in SYLLABUS.values())
    for step in SYLLABUS.values():
        yield from (re.split("[^ -~]|[\"'`]", hint)[0][:50] for hint in step.hints if len(hint) > 50)
        lines = [line.strip() for line in step.answer.splitlines()]
        yield lines[0].strip('"')
        yield from (line for line in lines if len(line) > 40 and "me." in line and line not in starters)


def texts_in(name, data):
    """The text of a file, or of each file in an archive, with the escapes of JSON and HTML undone."""
    if name.endswith((".zip", ".whl")) and is_zipfile(io.BytesIO(data)):
        with ZipFile(io.BytesIO(data)) as archive:
            for member in archive.namelist():
                yield from texts_in(f"{name}/{member}", archive.read(member))
    elif name.endswith(".html"):
        yield name, html.unescape(re.sub("<[^>]*>", "", data.decode()))
    else:
        yield name, data.decode("latin-1")


def leaks_in(folder):
    """The names of the files below a folder that have a solution or a hint."""
    wanted = {form for secret in secrets() if len(secret) > 20 for form in (secret, json.dumps(secret)[1:-1])}
    files = (path for path in folder.rglob("*") if path.is_file() and "pyodide" not in path.parts)
    texts = (text for path in files for text in texts_in(str(path.relative_to(folder)), path.read_bytes()))
    return sorted(name for name, text in texts if "_answer.py" in name or any(secret in text for secret in wanted))
