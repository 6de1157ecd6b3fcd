-- Limits the work that a script can start in C, where neither its instructions are counted nor its time is checked.
--
-- Most functions of Lua take a time in proportion to their arguments or results, which the memory limit bounds. After
-- such a call, the script notices that its time is up (see interrupts.py). This file changes all others, so that they
-- either need no more than a few seconds, or call back into Lua while they work.
--
-- The older files must not change, so some of their local functions are replaced from here.

local lib, python, limits = ...
local getinfo, getupvalue, raw_getmetatable = debug.getinfo, debug.getupvalue, debug.getmetatable
local raw_error, raw_pcall, select, type = error, pcall, select, type
local find, gsub, sub = string.find, string.gsub, string.sub
local floor, gcinfo, max = math.floor, gcinfo, math.max
local globals, memory_bytes = lib.globals, limits.memory_kib * 1024

local NO_MEMORY = "not enough memory"
local MAX_STEPS = 64 * limits.search_steps -- As many as patterns.lua allows for the longest value of a key.

local function library(name)
  return raw_getmetatable(globals[name]).__index
end

-- The local variable `name` of another file, given a function that uses it; and its number in that function.
local function variable(user, name)
  for number = 1, getinfo(user, "u").nups do
    local found, value = getupvalue(user, number)
    if found == name then
      return value, number
    end
  end
  raw_error("no variable " .. name)
end

-- Changes the variable for all functions of its file.
local function replace(user, name, value)
  debug.setupvalue(user, select(2, variable(user, name)), value)
end

-- Python gets copies of strings, and Lua's errors must not pass through it.
local function reserve(size_bytes)
  if gcinfo() * 1024 + size_bytes > memory_bytes then
    raw_error(NO_MEMORY, 0)
  end
end

local function is_in_c(run)
  return getinfo(run, "S").what == "C"
end

-- Searching -----------------------------------------------------------------------------------------------------------

local patterns = lib.patterns
local general_is_fast, general_look_up = variable(patterns.find, "is_fast"), variable(patterns.find, "look_up")
local most_steps = variable(variable(general_is_fast, "is_short"), "most_steps")

local MAX_DEPTH = 1000 -- Each repetition takes a frame on the stack of C, which has no limit of its own.
local MAX_SET_BYTES, SET_BYTES_PER_STEP = 65536, 32
local LONG_BYTES = 65536
local MAX_KNOWN, MAX_KNOWN_BYTES = 1000, 200

local function count_of(set, text)
  return (select(2, gsub(text, set, "")))
end

-- The longest text that the pattern can search in few steps, whatever it means, as in patterns.lua.
local tiny_lengths, known_count = {}, 0

local function tiny_length(pattern)
  local length = (limits.search_steps / #pattern) ^ (1 / (count_of("[*+?-]", pattern) + 2)) - 2
  if #pattern <= MAX_KNOWN_BYTES then
    if known_count == MAX_KNOWN then
      tiny_lengths, known_count = {}, 0
    end
    tiny_lengths[pattern], known_count = length, known_count + 1
  end
  return length
end

replace(patterns.find, "is_tiny", function(text, pattern)
  return #text <= (tiny_lengths[pattern] or tiny_length(pattern))
end)

-- Lua finds the error in a pattern only when a search gets there, which may take hours.
replace(patterns.find, "look_up", function(pattern, may_be_anchored)
  return general_look_up(pattern, may_be_anchored) or { malformed = pattern }
end)

-- Whether a search with a pattern that is not valid ends soon. If not, this raises its error.
local function check_malformed(text, pattern)
  local repeats = count_of("[*+?-]", pattern) + count_of("%%[b%d]", pattern)
  if (#text + 2) ^ (repeats + 1) * #pattern > MAX_STEPS then
    local start = sub(text, 1, max(tiny_length(pattern), 0))
    local succeeded, message = repeats > MAX_DEPTH or #start == 0
    if not succeeded then
      succeeded, message = raw_pcall(string.match, start, pattern)
    end
    lib.raise(succeeded and "malformed pattern" or message)
  end
  return true
end

local function measure(parsed)
  local depth, longest = 0, SET_BYTES_PER_STEP
  for _, item in ipairs(parsed.items) do
    depth, longest = depth + (item.times and 1 or 0), max(longest, item.set and #item.set or 0)
  end
  if longest > MAX_SET_BYTES then
    lib.raise("pattern too complex")
  end
  parsed.depth, parsed.weight, parsed.checked_length = depth, longest / SET_BYTES_PER_STEP, -1
end

replace(patterns.find, "is_fast", function(text, parsed)
  if parsed.malformed then
    return check_malformed(text, parsed.malformed)
  elseif not parsed.weight then
    measure(parsed)
  end
  if #text > parsed.checked_length then
    if parsed.depth > MAX_DEPTH or most_steps(parsed, #text) * parsed.weight > MAX_STEPS then
      return false
    end
    parsed.checked_length = #text
  end
  return general_is_fast(text, parsed)
end)

-- Lua compares a plain text at each position, and also takes a pattern without special characters for one. The search
-- of Python needs linear time.
replace(patterns.find, "find", function(text, wanted, init, is_plain)
  if type(wanted) == "string" and #wanted > 64 and type(text) == "string" and #text * #wanted > MAX_STEPS
    and (is_plain or find(wanted, "^[^%^$*+?.([%%%z-]*%z") or not find(wanted, "[%^$*+?.([%%-]")) then
    reserve(0)
    local start = python.find(text, wanted, find(text, "", init, true) - 1) + 1
    if start == 0 then
      return nil
    end
    return start, start + #wanted - 1
  end
  return find(text, wanted, init, is_plain)
end)

-- Each match costs as much as its replacement, even if that has only empty captures, or is a function in C.
replace(patterns.gsub, "gsub", function(text, pattern, given, most)
  local kind, length, replacement = type(given), type(text) == "string" and #text or 0, given
  if kind == "string" then
    local most_bytes = (length + 1) * #given
    if most_bytes > MAX_STEPS and select(2, gsub(text, pattern, "", most)) * #given > max(MAX_STEPS, memory_bytes) then
      raw_error(NO_MEMORY, 0)
    end
  elseif kind == "table" and (length > LONG_BYTES or raw_getmetatable(given)) then
    replacement = function(key) return given[key] end
  elseif kind == "function" and length > LONG_BYTES and is_in_c(given) then
    replacement = function(...) return given(...) end
  end
  return gsub(text, pattern, replacement, most)
end)

-- Strings -------------------------------------------------------------------------------------------------------------

local dump, rep = string.dump, string.rep

-- In Redis, the functions of the libraries are in C. The result is of no use, since `loadstring` refuses bytecode.
library("string").dump = function(...)
  lib.check_type((...), "function", 1, "dump", select("#", ...))
  if is_in_c((...)) or getinfo((...), "S").source == lib.SOURCE then
    lib.raise("unable to dump given function")
  end
  return dump((...))
end

-- The memory limit ends all other repetitions.
library("string").rep = function(...)
  local text, count = ...
  if type(text) ~= "string" or type(count) ~= "number" then
    local skipped, given = getinfo(1, "n").namewhat == "method" and 1 or 0, select("#", ...)
    lib.check_type(text, "string", 1, "rep", given)
    lib.check_number(count, 2 - skipped, "rep", given - skipped)
  end
  return text == "" and "" or rep(text, count)
end

-- Converting a long string to a number takes milliseconds, and these functions take thousands of them. If that is too
-- slow, the script is stopped during a trial in Lua.
local FEW_ARGUMENTS, SHORT_NUMBER_BYTES, tonumber = 8, 1024, tonumber

local function try_conversions(values, count)
  for place = 1, count do
    if type(values[place]) == "string" and #values[place] > SHORT_NUMBER_BYTES then
      tonumber(values[place])
      lib.exhaust()
    end
  end
end

for name, owner in pairs({ max = "math", min = "math", char = "string", format = "string" }) do
  local run = library(owner)[name]
  library(owner)[name] = function(...)
    if select("#", ...) > FEW_ARGUMENTS then
      try_conversions({ ... }, select("#", ...))
    end
    local succeeded, result = raw_pcall(run, ...)
    if succeeded then
      return result
    elseif result == NO_MEMORY or lib.is_exhausted then
      raw_error(result, 0)
    end
    local position, reason = string.match(result, "^bad argument #(%d+) to '%?' %((.*)%)$")
    if position then
      lib.bad_argument(position - (getinfo(1, "n").namewhat == "method" and 1 or 0), name, reason)
    end
    lib.raise(result)
  end
end

-- Tables --------------------------------------------------------------------------------------------------------------

local table_library, sort = library("table"), table.sort
local MAX_COMPARISONS, BYTES_PER_COMPARISON = 1e8, 16
local SMALL_SORT = 4 * MAX_COMPARISONS * BYTES_PER_COMPARISON / 1024 -- Even if each item were as large as all memory.

-- With a few keys, a table can have a length of 2^30. Positions are cut to 32 bits, and may be negative.
local count_moves = variable(table_library.insert, "count_moves")

replace(table_library.insert, "count_moves", function(values, position)
  if not (position < 2 ^ 31 and #values - position <= memory_bytes / 16) then
    lib.raise("position out of bounds")
  end
  count_moves(values, position)
end)

local unpack, MAX_STACK, IS_SMALL = unpack, 8000, {}
for number = 0, 255 do
  IS_SMALL[number] = true
end

-- Lua crashes if the number of results overflows an integer.
function globals.unpack(...)
  local values, first, last = ...
  if type(values) == "table" then -- The usual cases, with few calls.
    if first == nil and last == nil and #values < MAX_STACK - 3 then
      return unpack(values)
    elseif IS_SMALL[first] and (IS_SMALL[last] or last == nil and IS_SMALL[#values]) then
      return unpack(values, first, last)
    end
  end
  local count = select("#", ...)
  lib.check_type(values, "table", 1, "unpack", count)
  first = type(first) == "number" and first or first == nil and 1 or lib.check_number(first, 2, "unpack")
  last = type(last) == "number" and last or last == nil and #values or lib.check_number(last, 3, "unpack")
  local is_in_range = -2 ^ 31 < first and first < 2 ^ 31 and -2 ^ 31 < last and last < 2 ^ 31
  if not is_in_range or last - first + 1 + count > MAX_STACK then
    lib.raise("too many results to unpack")
  end
  return unpack(...)
end

function table_library.foreachi(...)
  local values, visit = ...
  lib.check_type(values, "table", 1, "foreachi", select("#", ...))
  lib.check_type(visit, "function", 2, "foreachi", select("#", ...))
  for place = 1, #values do
    local result = visit(place, rawget(values, place))
    if result ~= nil then
      return result
    end
  end
end

-- The cost of comparing two items, relative to numbers. If the first is a number or a string, all others must be.
local function weight_of(values)
  local kind = not raw_getmetatable(values) and type(values[1])
  if kind ~= "string" then
    return kind == "number" and 1 or math.huge
  end
  local size_bytes = 0
  for place = 1, #values do
    local value = values[place]
    size_bytes = size_bytes + (type(value) == "string" and #value or 0)
  end
  return 1 + size_bytes / #values / BYTES_PER_COMPARISON
end

-- Lua's quicksort takes quadratic time for some orders.
local function shuffle(values)
  local random = limits.is_repeated and 1 or floor(os.clock() * 1e6) % 2147483646 + 1
  for place = #values, 2, -1 do
    random = random * 16807 % 2147483647
    local other = random % place + 1
    values[place], values[other] = values[other], values[place]
  end
end

local function is_less(left, right)
  return left < right
end

-- Whether the items can be sorted in C alone. Their order may have changed.
local function prepare_sort(values)
  local count, weight = #values, weight_of(values)
  if count * count / 4 * weight <= MAX_COMPARISONS then
    return true
  elseif count * math.log(count) * 2 * weight > MAX_COMPARISONS then
    return false
  end
  shuffle(values)
  return true
end

function table_library.sort(...)
  local values, given = ...
  if type(values) ~= "table" then
    lib.check_type(values, "table", 1, "sort", select("#", ...))
  end
  if given ~= nil then
    lib.check_type(given, "function", 2, "sort")
    return sort(values, is_in_c(given) and function(left, right) return given(left, right) end or given)
  elseif #values * #values * gcinfo() <= SMALL_SORT then
    return sort(values)
  end
  local succeeded, message = raw_pcall(sort, values, not prepare_sort(values) and is_less or nil)
  if not succeeded then
    raw_error(type(message) == "string" and gsub(message, "^library:0: ", "") or message, 0)
  end
end

-- Compiling -----------------------------------------------------------------------------------------------------------

local PIECE_BYTES, SHORT_BYTES = 1024, 16384
local raw_load, raw_loadstring = load, loadstring

-- The compiler takes quadratic time for long chains of `and` or `elseif`. This also serves scripts and libraries.
function loadstring(text, name)
  if #text <= SHORT_BYTES then
    return raw_loadstring(text, name)
  end
  local at = 1
  collectgarbage("stop") -- While the reader runs, the collector would free parts of the unfinished functions.
  local chunk, message = raw_load(function()
    lib.exhaust()
    at = at + PIECE_BYTES
    return sub(text, at - PIECE_BYTES, at - 1)
  end, name)
  collectgarbage("restart")
  if lib.is_exhausted then
    raw_error(message, 0)
  end
  return chunk, message
end

-- What a script compiles is new code (see bytecode.py).
local function safe_loadstring(text, name)
  local chunk, message = loadstring(text, name)
  if chunk and find(text, "...", 1, true) then
    local bytecode = dump(chunk)
    reserve(#bytecode)
    local reason = python.why_unsafe(bytecode)
    if reason then
      return nil, reason
    end
  end
  return chunk, message
end

-- A script that each replica repeats may come from a log, and must keep its outcome.
replace(variable(globals.loadstring, "compile"), "raw_loadstring", limits.is_repeated and loadstring or safe_loadstring)

-- Errors --------------------------------------------------------------------------------------------------------------

local raw_xpcall, OVERFLOW = xpcall, {}

local function handled_later(handle, overflow, succeeded, ...)
  if succeeded or not rawequal(..., OVERFLOW) then
    return succeeded, ...
  end
  local is_handled, message = raw_pcall(handle, overflow.message)
  if not is_handled and message ~= NO_MEMORY then
    message = "error in error handling"
  end
  return false, message
end

-- The stack can overflow just when Lua calls the function that checks the time. It would then not call that function
-- again before the handler has returned. So the handler of an overflow runs after the stack has been unwound.
replace(globals.xpcall, "raw_xpcall", function(run, handle)
  local overflow = {}
  return handled_later(handle, overflow, raw_xpcall(run, function(message)
    if type(message) == "string" and sub(message, -14) == "stack overflow" then
      overflow.message = message
      return OVERFLOW
    end
    return handle(message)
  end))
end)

-- Coroutines ----------------------------------------------------------------------------------------------------------

local resume, running, raw_tostring = coroutine.resume, coroutine.running, tostring

-- Python keeps the table, so that the coroutine is not freed while it has its address.
local function announce(thread, ...)
  reserve(0)
  python.now_running(thread and raw_tostring(thread), thread and { thread })
  return ...
end

replace(library("coroutine").resume, "resume", function(thread, ...)
  announce(thread)
  return announce(running(), resume(thread, ...))
end)

-- The library `redis` -------------------------------------------------------------------------------------------------

local redis = library("redis")
local general_check, MAX_NAME_BYTES = redis.acl_check_cmd, 100

-- Only the name of the command matters, and the number and the types of its arguments.
function redis.acl_check_cmd(...)
  local words, count = { ... }, select("#", ...)
  for place = 1, count do
    if type(words[place]) == "string" then
      words[place] = sub(words[place], 1, MAX_NAME_BYTES)
    end
  end
  return general_check(unpack(words, 1, count))
end

-- Lua may already take long while it receives the arguments of the first script.
debug.sethook(lib.exhaust, "", limits.instructions)
