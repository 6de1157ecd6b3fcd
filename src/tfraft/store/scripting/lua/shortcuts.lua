-- Shortcuts for the usual JSON and the usual replies, two to three times as fast as cjson.lua and replies.lua.
--
-- Each of them returns nil as soon as it meets anything else. The general function then starts again, and only it
-- raises errors. Both fill tables in the same order, because that decides the order of their keys.

local lib = ...
local concat, find, match, sub = table.concat, string.find, string.match, string.sub
local next, select, tonumber, type = next, select, tonumber, type

local MAX_DEPTH, INFINITY, MAX_NAMES, MAX_NAME_BYTES = 100, math.huge, 1000, 40
local VALUES = { ["true"] = true, ["false"] = false, null = lib.null }
local WORDS = { [true] = "true", [false] = "false", [lib.null] = "null" }
local CLOSING = { ["["] = "]", ["{"] = "}" }

local cjson = debug.getmetatable(lib.globals.cjson).__index
local general_decode, general_encode, general_parse = cjson.decode, cjson.encode, lib.parse

-- The table that ends with `close` and has its first member at `at`, in JSON without backslashes and zero bytes. Also
-- returns the character after it, and the position after that. Calls take most of the time, so each does all it can.
local function decode(text, at, close, depth)
  local values, key, start, value, first, after = {}, 0, at
  repeat
    if close == "]" then
      key, first, at = key + 1, match(text, "^ ?(.)()", at)
    else
      key, first, at = match(text, '^ ?"([^"]*)": ?(.)()', at)
    end
    if first == '"' then
      value, after, at = match(text, '^([^"]*)"(.)()', at)
    elseif CLOSING[first] and depth < MAX_DEPTH then
      value, after, at = decode(text, at, CLOSING[first], depth + 1)
    elseif not first or first == close then
      return sub(text, start, start) == close and values or nil, sub(text, start + 1, start + 1), start + 2
    else
      local word, rest
      word, after, rest = match(text, "^(%-?%d+%.?%d*)(.)()", at - 1)
      if word then
        value, at = tonumber(word), rest
      else
        word, after, at = match(text, "^(%l+)(.)()", at - 1)
        value = VALUES[word]
      end
    end
    if value == nil then
      return nil
    end
    values[key] = value
  until after ~= ","
  return after == close and values or nil, sub(text, at, at), at + 1
end

local function quoted(text)
  return match(text, '^[^%c"\\/]*()') > #text and '"' .. text .. '"' or general_encode(text)
end

-- The text before the value of a member, for the names that were used recently; nil unless the key is a string.
local names, name_count = {}, 0

local function new_name(key)
  local text = type(key) == "string" and quoted(key) .. ":" or nil
  if text and #text <= MAX_NAME_BYTES then
    if name_count == MAX_NAMES then
      names, name_count = {}, 0
    end
    names[key], name_count = text, name_count + 1
  end
  return text
end

-- JSON for a table that has either only strings as keys, or the numbers from 1 on, in order. So must those in it.
local function encode(values, depth)
  local parts, count, is_array = {}, 0, false
  for key, value in next, values do
    count = count + 1
    is_array = is_array or count == 1 and key == 1
    local kind, name, text = type(value)
    if is_array then
      name = key == count and ""
    else
      name = names[key] or new_name(key)
    end
    if kind == "string" then
      text = quoted(value)
    elseif kind == "number" then
      text = -INFINITY < value and value < INFINITY and value -- It gets 14 digits, as in cjson.
    elseif kind == "table" then
      text = depth < MAX_DEPTH and encode(value, depth + 1)
    else
      text = WORDS[value]
    end
    if not (name and text) then
      return nil
    end
    parts[count] = name .. text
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
  local text = ...
  local close = has_defaults and select("#", ...) == 1 and type(text) == "string" and CLOSING[sub(text, 1, 1)]
  if close and not find(text, "\\", 1, true) and not find(text, "\0", 1, true) then
    local values, after = decode(text, 2, close, 1)
    if values and after == "" then
      return values
    end
  end
  return general_decode(...)
end

function cjson.encode(...)
  return has_defaults and select("#", ...) == 1 and type((...)) == "table" and encode((...), 1) or general_encode(...)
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
