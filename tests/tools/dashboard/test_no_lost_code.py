"""A student acts at random in two tabs of the course, and loses no code.

Every text that an editor showed when she left or replaced it must be within her reach at the end: in an editor, by
undo, or under "Versions". A story makes fewer texts than the 20 versions that a step keeps.
"""

from random import Random

import pytest
from playwright.async_api import expect

from tests.tools.dashboard.chromium import run
from tests.tools.dashboard.test_course import LIMIT_S, packed, write
from tests.tools.dashboard.test_storage import another_tab, editor, first_tab, step
from tfraft.learn.course.steps.order import STEPS
from website.course.task import task_and_code

pytestmark = [pytest.mark.slow, pytest.mark.process, pytest.mark.timeout(1200)]

ACTIONS = 18
MAX_UNDOS = 200
STARTERS = {name: task_and_code(STEPS[name].start)[1] for name in ("election", "log")}
"""These steps open without Python."""
TALL = {"width": 1280, "height": 3000}
"""The editor draws only the lines that are nearly in view."""
ALL_LINES = """() => !document.querySelector(".cm-gap")
    && [...document.querySelectorAll(".cm-line")].map((line) => line.textContent)"""
"""For a frame after a new text or size, the editor has a gap in place of the lines that seem to be out of view."""
STORAGE = "JSON.stringify(Object.entries(localStorage).sort())"


async def text_of(tab):
    lines = await tab.wait_for_function(ALL_LINES)
    return "\n".join(await lines.json_value())


async def expect_text(tab, text):
    await expect(tab.locator(".cm-line")).to_have_text(text.split("\n"))


def step_of(tab):
    return tab.url.partition("#step=")[2]


async def click(tab, name):
    await tab.get_by_role("button", name=name, exact=True).click()


async def confirm(tab, name):
    await click(tab.get_by_role("dialog"), name)


async def open_step(tab, name):
    await step(tab, name).click()
    await tab.wait_for_url(f"**/#step={name}")


async def open_tab(beside):
    tab = await another_tab(beside)
    await tab.set_viewport_size(TALL)
    await expect(editor(tab)).not_to_be_empty()
    return tab


class Student:
    """Has one or two tabs, and works in the first of `tabs`."""

    def __init__(self, tab, seed):
        self.tabs = [tab]
        self.rng = Random(seed)
        self.story = []
        self.left = set()
        """The step and the text of each editor that she has left or replaced."""

    @property
    def tab(self):
        return self.tabs[0]

    async def act(self):
        edits = [self.type, self.type, self.paste, self.upload, self.keep_link]
        if await self.has_own_code():
            edits.append(self.start_again)
        moves = [self.reload, self.change_step, self.change_tab, self.change_tab]
        if len(self.tabs) == 2:
            moves.append(self.close_tab)
        action = self.rng.choice(edits + moves)
        self.story.append(action.__name__)
        if action != self.type:
            self.left.add((step_of(self.tab), await text_of(self.tab)))
        await action()
        await self.wait_for_other_tab()

    async def wait_for_other_tab(self):
        for other in self.tabs[1:]:
            # Both are read again each time: the first tab may still be saving. `run` limits the time.
            while await other.evaluate(STORAGE) != await self.tab.evaluate(STORAGE):
                pass
            if step_of(other) == step_of(self.tab):
                await expect_text(other, await text_of(self.tab))

    async def has_own_code(self):
        return await text_of(self.tab) != STARTERS[step_of(self.tab)]

    def new_code(self):
        """Has at least three lines, because the page takes a change of two lines for typing."""
        return "\n".join(f"# action {len(self.story)}, line {line}" for line in range(self.rng.randint(3, 6)))

    async def type(self):
        await editor(self.tab).press("Control+End")
        await self.tab.keyboard.type(f" # {len(self.story)}")

    async def paste(self):
        code = self.new_code()
        await write(self.tab, code)
        await expect_text(self.tab, code)

    async def upload(self):
        code = self.new_code()
        async with self.tab.expect_file_chooser() as opening:
            await click(self.tab, "Upload")
        chooser = await opening.value
        await chooser.set_files({"name": "mine.py", "mimeType": "text/x-python", "buffer": code.encode()})
        await expect_text(self.tab, code)

    async def start_again(self):
        await click(self.tab, "Start again")
        await confirm(self.tab, "Start again")
        await expect_text(self.tab, STARTERS[step_of(self.tab)])

    async def keep_link(self):
        name = step_of(self.tab)
        has_own_code = await self.has_own_code()
        await self.tab.goto(f"{self.tab.url}&code={packed(self.new_code())}")
        await click(self.tab, "Replace my code with it")
        if has_own_code:
            await confirm(self.tab, "Replace it")
        await self.tab.wait_for_url(f"**/#step={name}")

    async def reload(self):
        await self.tab.reload()
        await expect(editor(self.tab)).not_to_be_empty()

    async def change_step(self):
        [name] = STARTERS.keys() - {step_of(self.tab)}
        await open_step(self.tab, name)

    async def change_tab(self):
        if len(self.tabs) == 1:
            self.tabs.append(await open_tab(self.tab))
        self.tabs.reverse()
        await self.tab.bring_to_front()

    async def close_tab(self):
        await self.tabs.pop(0).close()

    async def search(self):
        """The step and the text of all code that she can still reach."""
        found = set(STARTERS.items())
        for _ in self.tabs:
            found |= {(step_of(self.tab), text) for text in await texts_by_undo(self.tab)}
            await self.wait_for_other_tab()
            self.tabs.reverse()
        for name in STARTERS:
            await open_step(self.tab, name)
            found |= {(name, text) for text in await texts_by_versions(self.tab)}
        return found


async def texts_by_undo(tab):
    texts = [await text_of(tab)]
    for _ in range(MAX_UNDOS):
        await editor(tab).press("Control+z")
        texts.append(await text_of(tab))
        if texts[-1] == texts[-2]:
            break
    return texts


async def texts_by_versions(tab):
    """The text in the editor, and each version that can be brought back."""
    texts = [await text_of(tab)]
    if not await tab.get_by_role("button", name="Versions").count():
        return texts  # The test fails only if code is lost.
    await click(tab, "Versions")
    versions = await tab.get_by_role("option").evaluate_all("options => options.map((option) => option.value)")
    await tab.keyboard.press("Escape")
    for version in versions:
        await click(tab, "Versions")
        await tab.get_by_role("combobox", name="Version").select_option(value=version)
        await confirm(tab, "Bring it back")
        await expect_text(tab, version)
        texts.append(await text_of(tab))
    return texts


@pytest.mark.parametrize("seed", range(1, 7))
def test_every_text_that_a_student_has_left_or_replaced_can_be_reached(site, seed):
    async def story():
        async with first_tab(site) as page:
            student = Student(await open_tab(page), seed)
            await page.goto("about:blank")  # The student may close any of her tabs, but `browsing` needs this one.
            for _ in range(ACTIONS):
                await student.act()
            lost = student.left - await student.search()
            assert not lost, f"{len(lost)} of {len(student.left)} texts are lost after: {', '.join(student.story)}"

    run(story(), LIMIT_S)
