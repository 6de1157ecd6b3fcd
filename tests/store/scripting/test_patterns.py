"""string.find, match, gmatch and gsub: searches that could take too long in C are done in Lua, with the same result."""

import random

import pytest

from tests.support.systems import takes_long
from tfraft.store import codec
from tfraft.store.scripting import runtime

pytestmark = pytest.mark.lua

SEARCHES = """
local function words(...)
  local all = {}
  for place = 1, select('#', ...) do all[place] = tostring((select(place, ...))) end
  return #all .. ':' .. table.concat(all, '|')
end
local text, pattern, number = ARGV[1], ARGV[2], tonumber(ARGV[3])
local function each_match()
  local found = {}
  for first, second in text:gmatch(pattern) do found[#found + 1] = words(first, second) end
  return table.concat(found, ' ')
end
return {
  words(pcall(string.find, text, pattern, number)), words(pcall(string.match, text, pattern, number)),
  words(pcall(each_match)), words(pcall(string.gsub, text, pattern, '<%0,%1>')),
  words(pcall(string.gsub, text, pattern, words, number)), words(pcall(string.gsub, text, pattern, {a = 1, b = false})),
  words(pcall(string.gsub, text, pattern, '%2')),
}
"""
SETS = ["a", "b", ".", "%a", "%s", "%d", "[ab]", "[^a]", "[%w_]", "%.", "-", "x", "%S", "[]a-c]"]
OTHERS = ["()", "%b()", "%baa", "%f[%a]", "%f[^%a]", "%1", "%", "[", "^", "$", "%b(", "(", ")"]


def evaluated(store, script, *arguments):
    return store.apply(codec.encode([b"EVAL", script.encode(), b"0", *arguments]))


def any_pattern(chance):
    items = [chance.choice(["", "", "", "^"])]
    for _ in range(chance.randrange(1, 5)):
        item = chance.choice(SETS) + chance.choice(["", "", "*", "+", "-", "?"])
        items.append(chance.choice([item, item, item, f"({item})", chance.choice(OTHERS)]))
    return "".join([*items, chance.choice(["", "", "", "$"])]).encode()


@pytest.mark.ci
def test_both_searches_have_the_same_results(monkeypatch, new_store):
    usual, careful, chance, searches = new_store(), new_store(), random.Random(7), []
    for _ in range(200):
        text = "".join(chance.choices("aab1 (.)x-c\0", k=chance.randrange(12))).encode()
        searches.append((text, any_pattern(chance), b"%d" % chance.randrange(-3, 8)))
    expected = [evaluated(usual, SEARCHES, *arguments) for arguments in searches]
    monkeypatch.setattr(runtime, "MAX_SEARCH_STEPS", -1)
    for arguments, reply in zip(searches, expected, strict=True):
        found = evaluated(careful, SEARCHES, *arguments)
        # The current engine refuses a malformed pattern at once if the search might take long.
        assert found == reply or (b"malformed pattern" in found and not careful._shared.has_log), arguments


@pytest.mark.ci
@pytest.mark.parametrize(
    "search",
    [
        "ARGV[1]:match('^%s*(.-)%s*$')",
        "ARGV[1]:gsub('%s+$', '')",
        "ARGV[1]:find('(%s*)(%s*)=')",
        "ARGV[1]:gmatch('%s+=')()",
    ],
)
def test_a_search_that_takes_too_long_is_stopped(any_store, search):
    text = b"a" + b" " * 20_000 + b"b"
    assert b"the script was stopped" in evaluated(any_store, f"return {search}", text)


@takes_long
def test_a_long_text_can_be_searched(any_store):
    script = "return {#ARGV[1]:gsub('%s+', ' '), select(2, ARGV[1]:gsub('[^,]+', '')), (ARGV[1]:find('=', 1, true))}"
    assert evaluated(any_store, script, b"ab, " * 500_000 + b"=") == b"*3\r\n:2000001\r\n:500001\r\n:2000001\r\n"


@pytest.mark.parametrize(
    ("call", "error"),
    [
        ("string.find(nil, 'a')", b"bad argument #1 to 'find' (string expected, got nil)"),
        ("ARGV[1]:match()", b"bad argument #1 to 'match' (string expected, got no value)"),
        ("ARGV[1]:find('a', 'b')", b"bad argument #2 to 'find' (number expected, got string)"),
        ("string.gmatch('a')", b"bad argument #2 to 'gmatch' (string expected, got no value)"),
        ("ARGV[1]:gsub('a')", b"bad argument #2 to 'gsub' (string/function/table expected)"),
        ("ARGV[1]:match('(a')", b"unfinished capture"),
        ("ARGV[1]:gsub('a', '%2')", b"invalid capture index"),
    ],
)
def test_errors_have_their_position(any_store, call, error):
    assert evaluated(any_store, f"return {call}", b"a").startswith(b"-ERR user_script:1: " + error)
