-- Shortcuts for the usual JSON and the usual replies, two to three times as fast as cjson.lua and replies.lua.
--
-- Each of them returns nil as soon as it meets anything else. The general function then starts again, and only it
-- raises errors. Both fill tables in the same order, because that decides the order of their keys.

local lib = ...
local byte, concat, find, format, match, sub =
  string.byte, table.concat, string.find, string.format, string.match, string.sub
local next, select, tonumber, type = next, select, tonumber, type

local MAX_DEPTH, INFINITY = 100, math.huge
local QUOTE, COMMA, OPEN_ARRAY, CLOSE_ARRAY, OPEN_OBJECT, CLOSE_OBJECT = byte('",[]{}', 1, 6)
local VALUES = { ["true"] = true, ["false"] = false, null = lib.null }
local WORDS = { [true] = "true", [false] = "false", [lib.null] = "null" }

local cjson = debug.getmetatable(lib.globals.cjson).__index
local general_decode, general_encode, general_parse = cjson.decode, cjson.encode, lib.parse

-- The value at `at` in JSON without escape sequences, and the position after it.
local function decode(text, at, depth)
  local first = byte(text, at)
  if first == QUOTE then
    return match(text, '^"([^"\\%z]*)"()', at)
  elseif first ~= OPEN_ARRAY and first ~= OPEN_OBJECT then
    local word, after = match(text, "^(%-?%d+%.?%d*)()", at)
    if word then
      return tonumber(word), after
    end
    word, after = match(text, "^(%l+)()", at)
    return VALUES[word], after
  end
  local values, key, close = {}, 0, first == OPEN_ARRAY and CLOSE_ARRAY or CLOSE_OBJECT
  if byte(text, at + 1) == close then
    return values, at + 2
  end
  repeat
    if first == OPEN_ARRAY then
      key, at = key + 1, match(text, "^ ?()", at + 1)
    else
      key, at = match(text, '^ ?"([^"\\%z]*)": ?()', at + 1)
    end
    if not key or depth > MAX_DEPTH then
      return nil
    end
    local value, after = decode(text, at, depth + 1)
    if value == nil then
      return nil
    end
    values[key], at = value, after
  until byte(text, at) ~= COMMA
  return byte(text, at) == close and values or nil, at + 1
end

local function quoted(text)
  return match(text, '^[^%c"\\/]*()') > #text and '"' .. text .. '"' or general_encode(text)
end

-- JSON for a value whose tables have either only strings as keys, or the numbers from 1 on, in order.
local function encode(value, depth)
  local kind = type(value)
  if kind == "string" then
    return quoted(value)
  elseif kind == "number" then
    return -INFINITY < value and value < INFINITY and format("%.14g", value) or nil
  elseif kind ~= "table" or depth > MAX_DEPTH then
    return WORDS[value]
  end
  local parts, count, is_array = {}, 0, next(value) == 1
  for key, member in next, value do
    count = count + 1
    local text = (is_array and key == count or not is_array and type(key) == "string") and encode(member, depth + 1)
    if not text then
      return nil
    end
    parts[count] = is_array and text or quoted(key) .. ":" .. text
  end
  return is_array and "[" .. concat(parts, ",") .. "]" or "{" .. concat(parts, ",") .. "}"
end

local has_defaults = true -- Whether the running script has left the settings of cjson alone.
for name, setting in next, cjson do
  if find(name, "code_") then
    cjson[name] = function(...)
      has_defaults = false
      lib.at_end(function() has_defaults = true end)
      return setting(...)
    end
  end
end

function cjson.decode(...)
  if has_defaults and select("#", ...) == 1 and type((...)) == "string" then
    local value, after = decode((...), 1, 1)
    if value ~= nil and after > #(...) then
      return value
    end
  end
  return general_decode(...)
end

function cjson.encode(...)
  return has_defaults and select("#", ...) == 1 and encode((...), 1) or general_encode(...)
end

-- The table for a reply that has only strings and nils, in RESP2.
local function parse_strings(reply)
  local kind, count, at = match(reply, "^([*~%%])(%d+)\r\n()")
  if not kind then
    return nil
  end
  local values = {}
  for place = 1, kind == "%" and 2 * count or count do
    local size, start = match(reply, "^%$(%d+)\r\n()", at)
    if size then
      at = start + size + 2
      values[place] = sub(reply, start, at - 3)
    elseif sub(reply, at, at) == "_" then
      values[place], at = false, at + 3
    else
      return nil
    end
  end
  return values
end

function lib.parse(reply)
  return not lib.is_resp3 and parse_strings(reply) or general_parse(reply)
end
