"""WHY: explains the latest events of the cluster, a section of the dissertation, or a term of Raft."""

from collections.abc import Iterable
from textwrap import wrap

from tfraft.cli.prompt.suggestions import most_similar
from tfraft.cli.prompt.verb import Context
from tfraft.cli.prompt.verbs.election_progress import WIDTH
from tfraft.errors import CommandError
from tfraft.support.terminal.escapes import escaped
from tfraft.trace.sections import SECTIONS, TERMS, Section, sections_in, sections_of


async def why(context: Context, args: list[str]) -> None:
    """Explain the sections of the latest events, or the requested one."""
    if args:
        sections = find_sections(" ".join(args))
        explain(context, sections)
        if SECTIONS["3.6.2"] in sections:
            context.output.say("Figure 3.7 is Figure 8 of the Raft paper. This talk stages it:")
            context.output.say("  tf-raft start memory 5 --manual --echo < examples/talks/figure_8.txt")
        return
    sections = sections_in(" ".join(event.section for event in context.watcher.latest))
    if not sections:
        raise CommandError("there has been no election yet. Try: WHY raft, WHY term")
    explain(context, sections)
    context.output.say("WHY raft explains what Raft does, and which faults it survives.")


def find_sections(words: str) -> list[Section]:
    """The sections for a term or a number. Raises CommandError, with the most similar term, if there are none."""
    if sections := sections_of(words):
        return sections
    is_figure = words.lower().startswith("figure ")  # Another figure has a similar name, but was hardly meant.
    meant = None if is_figure else most_similar(words, [term.upper() for term in TERMS])
    advice = f"Did you mean WHY {meant.lower()}?" if meant else "Try: WHY raft, WHY quorum, WHY §3.4"
    raise CommandError(f"there is no explanation of {escaped(words)}. {advice}")


def explain(context: Context, sections: Iterable[Section]) -> None:
    """Show each section once: its number and title, then its idea."""
    for section in dict.fromkeys(sections):
        context.output.say(f"§{section.number} {section.title}")
        for line in wrap(section.idea, WIDTH, initial_indent="  ", subsequent_indent="  ", break_on_hyphens=False):
            context.output.say(line)
