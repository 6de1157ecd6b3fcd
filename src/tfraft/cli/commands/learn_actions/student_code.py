"""The student's code that the arguments of `learn` name: a file, or a command in any language."""

import os
import re
import sys
import zlib
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from tfraft.cli.commands.learn_actions.progress import own_files
from tfraft.cli.state_files import state_dir
from tfraft.errors import SettingError
from tfraft.learn.course.carry import continued_by
from tfraft.learn.course.final.builds import OUTPUT_FOLDER, commands_for, declarations_in, in_utf8, package_root
from tfraft.learn.course.final.command import require_program, words_of
from tfraft.learn.course.final.languages import GO, JAVA, JAVASCRIPT, LANGUAGES, Language, language_of_file
from tfraft.learn.course.node_sources import is_source, sources_in
from tfraft.learn.course.own_modules import files_imported_by
from tfraft.learn.course.source import source_of
from tfraft.learn.course.syllabus import NODE, AnyStep
from tfraft.support.record import record
from tfraft.support.system.shell import command_line, nested_command

_PYTHON = (".py", ".pyw", ".py3", ".txt")
_RUNS_CODE = ("check", "debug", "run")


@record
class StudentCode:
    """A student's file, or the `command` that starts their node. `build` is a command that runs once before.

    `arguments` are the arguments of `tf-raft learn` that select this code. We repeat them in suggested commands."""

    path: Path
    command: tuple[str, ...] = ()
    build: tuple[str, ...] = ()
    arguments: Sequence[str] = ()

    @property
    def starter(self) -> str | None:
        """The initial text of a new file in the language of `path`. None for Python."""
        language = language_of_file(self.path.name)
        return None if language is None else language.starter_for(self.path)

    @property
    def text(self) -> str:
        """The text of the file; empty if only a command is known, or the file cannot be read."""
        try:
            return "" if "--command" in self.arguments else source_of(self.path)
        except OSError:
            return ""

    def sources(self, step: AnyStep) -> list[Path]:
        """The files of this code. For a whole node, these are all source files in its `folders`."""
        if step.name != NODE.name:
            return [self.path, *files_imported_by(self.path)]
        if "--command" not in self.arguments:
            return [self.path, *sources_in(self.folders(), self.path, [self.path])]
        named = self.named_files()
        return [file for file in (*named, *sources_in(self.folders(), None, named)) if file not in self.built_files()]

    def folders(self) -> list[Path]:
        """Where the sources of a whole node are. With --command: here, and beside each source file that it names."""
        if "--command" in self.arguments:
            beside = [file.resolve().parent for file in self.named_files() if is_source(file)]
            here = Path.cwd()
            return [here, *dict.fromkeys(folder for folder in beside if not folder.is_relative_to(here))]
        path = self.path.absolute()
        language = language_of_file(path.name)
        if language is GO:
            return [_go_module_of(path.parent) or path.parent]
        if language is JAVA:
            return [Path(package_root(path, declarations_in(JAVA, self.text.encode()).package))]
        return [path.parent]

    def named_files(self) -> list[Path]:
        """The files that --build names, or else --command, without those that the build writes."""
        named = [Path(word).absolute() for word in self.build or self.command if os.path.isfile(word)]
        return [file for file in named if file not in self.built_files()]

    def built_files(self) -> list[Path]:
        """The files that --command names if it comes with --build, which writes them during a check."""
        is_built = "--build" in self.arguments
        return [Path(word).absolute() for word in self.command if is_built and os.path.isfile(word)]

    def earlier_files(self) -> dict[str, Path]:
        """The student's file for each step. A file beside `path` is preferred to one in the current folder."""
        return own_files(Path()) | own_files(self.path.parent)

    def start_of(self, step: AnyStep) -> str:
        """The text of a new file, with the student's code of the steps that it continues. Raises OSError."""
        student_files = self.earlier_files()
        codes = {name: source_of(student_files[name]) for name in continued_by(step.name) if name in student_files}
        return self.starter or step.start_with(codes)

    def line_for(self, what: str, step: AnyStep) -> str:
        """The command line for the action `what`, such as "check", on this code."""
        return command_line(("tf-raft", "learn", what, step.name, *self.arguments))

    def require(self, step: AnyStep) -> None:
        """Raises SettingError if the file or the program does not exist."""
        if "--command" not in self.arguments and not self.path.is_file():
            raise SettingError(f"{self.path} does not exist", remedy=self.line_for("new", step))
        if language := language_of_file(self.path.name):
            language.require_tools()
        elif self.command:
            require_program(self.build or self.command)


def code_of(what: str, step: AnyStep, file: str | None, command: str | None, build: str | None) -> StudentCode:
    """The code that the arguments name. The default for the step node is node.py, node.js, node.go or Node.java."""
    path = Path(file or f"{step.name}.py")
    if command is not None:
        if step is not NODE or (file is not None and what != "grade"):
            raise SettingError("--command is only for the step node, and takes the place of its file")
        return _with_command(path, command, build)
    if build is not None:
        raise SettingError("--build needs --command", remedy='--build "go build -o node ." --command ./node')
    if step is NODE and file is None and what in _RUNS_CODE and not path.exists():
        default_files = [Path(language.file) for language in LANGUAGES]
        path = next((default for default in default_files if default.exists()), path)
    named = () if path == Path(f"{step.name}.py") else (str(path),)
    language = language_of_file(path.name)
    if language is None and step is NODE and what in ("new", *_RUNS_CODE) and not _may_be_python(path):
        raise SettingError(
            f"{path} is not a .py, .js, .go or .java file. A node in another language needs --command, and speaks "
            "docs/node-protocol.md",
            remedy='tf-raft learn check node --build "rustc -O node.rs" --command ./node',
        )
    if language is None or what == "grade":
        return StudentCode(path, arguments=named)
    if step is not NODE:
        example = f"tf-raft learn new node {language.file}"
        raise SettingError(f"only the step node can be written in {language.name}", remedy=example)
    if language is JAVASCRIPT:
        return StudentCode(path, ("node", str(path.absolute())), arguments=named)
    return _compiled(language, path)


def _with_command(path: Path, command: str, build: str | None) -> StudentCode:
    words = tuple(words_of(command))
    arguments = ("--command", nested_command(command))
    if not build:
        return StudentCode(path, words, arguments=arguments)
    build_words = tuple(words_of(build))
    return StudentCode(path, words, build_words, (*arguments, "--build", nested_command(build)))


def _may_be_python(path: Path) -> bool:
    if path.suffix.lower() in _PYTHON or ".py" in path.suffixes:
        return True
    try:
        text = source_of(path)
    except OSError:
        return not path.suffix[1:].isalpha() and not path.is_dir()
    if "\0" in text:
        return False
    return re.search(r"^(def on_\w+\(.*:|from [\w.]+ import |on_start =)", text, re.MULTILINE) is not None


def _compiled(language: Language, path: Path) -> StudentCode:
    """The code in a Go or Java file, with the commands that build and run it.

    The commands have absolute paths, and stay usable after the check."""
    is_ignored = language is GO and (path.name.startswith(("_", ".")) or path.name.endswith("_test.go"))
    if is_ignored or path.suffix not in language.suffixes:
        raise SettingError(
            f"{language.name} does not compile a file with the name {path.name}: call it {language.file}"
        )
    folder = Path(os.path.realpath(path.parent))
    sources = {}
    for source in folder.glob(f"*{path.suffix}"):
        if os.path.isfile(source):
            with suppress(OSError):  # The compiler reports it if the file is needed.
                sources[source.name] = source.read_bytes()
    output = folder / OUTPUT_FOLDER
    if not os.access(folder, os.W_OK) or os.pathsep in str(folder):  # That character would split a class path.
        output = state_dir(os.environ) / f"build-{zlib.crc32(bytes(folder)):08x}"
    found = commands_for(language, folder / path.name, sources, output)
    if language is GO:
        is_plain = _go_module_of(folder) == _go_module_of(Path.cwd())
    else:
        is_plain = all(in_utf8(data) == data for name, data in sources.items() if folder / name in found.sources)
    # Go modules in another folder, and Java files that are not plain UTF-8, need `learn/course/final/run_compiler.py`.
    wrapper = () if is_plain else (sys.executable, "-P", "-m", "tfraft.learn.course.final.run_compiler", str(folder))
    return StudentCode(path, found.command, (*wrapper, *found.build), (str(path),))


def _go_module_of(folder: Path) -> Path | None:
    return next((parent for parent in (folder, *folder.parents) if os.path.isfile(parent / "go.mod")), None)
