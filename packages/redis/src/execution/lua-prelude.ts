/**
 * The Lua code around a script, which corrects where the engine differs from Redis. The engine's tables are read-only, so the script gets
 * stand-ins as locals, and the prelude is compiled for every run. It therefore includes only the corrections that the script can need.
 */

/** The prelude and the script follow the script's own arguments. */
export const LOADER = "return loadstring(table.remove(ARGV), '=prelude')(table.remove(ARGV))";

/** The engine would pass a number with 14 digits, which rounds a time in microseconds. */
const CALLS = `
local source, own, ownString, ownPcall, isResp3 = ..., {}, string, pcall
local function over(base, fields)
  return setmetatable({}, {__index = setmetatable(fields, {__index = base}), __newindex = base})
end
local function try(...)
  local words, count = {...}, select('#', ...)
  for at = 1, count do
    local kind = type(words[at])
    if kind == 'number' then words[at] = ('%.17g'):format(words[at])
    elseif kind ~= 'string' then return {err = 'ERR Lua redis lib command arguments must be strings or integers'} end
  end
  return redis.pcall(unpack(words, 1, count))
end
own.pcall = try
function own.call(...)
  local reply = own.pcall(...)
  if type(reply) == 'table' and reply.err then error(reply) end
  return reply
end
local function worded(text)
  return (text:gsub('__RLUA_E__:global%-read:(.*)', "Script attempted to access nonexistent global variable '%1'"))
end`;

const CORRECTIONS = Object.entries({
  // In RESP3 a null is nil.
  setresp: `
local function withNils(reply)
  if type(reply) == 'table' then for key, item in pairs(reply) do reply[key] = withNils(item) end end
  return reply or nil
end
function own.setresp(...)
  if select('#', ...) ~= 1 then error({err = 'ERR redis.setresp() requires one argument.'}) end
  local version = tonumber((...))
  if version ~= 2 and version ~= 3 then error({err = 'ERR RESP version must be 2 or 3.'}) end
  redis.setresp(version)
  isResp3 = version == 3
  own.pcall = isResp3 and function(...) return withNils(try(...)) end or try
end`,
  _reply: `
local function replying(make)
  return function(...)
    if select('#', ...) == 1 and type((...)) == 'string' then return make(...) end
    return {err = 'ERR wrong number or type of arguments'}
  end
end
own.status_reply = replying(redis.status_reply)
own.error_reply = replying(function(text)
  text = text:gsub('^%-', '')
  return {err = text:find(' ') and text or 'ERR ' .. text}
end)`,
  pcall: `
local function caught(isDone, ...)
  if isDone then return true, ... end
  local cause = ...
  if type(cause) == 'table' and type(cause.err) == 'string' then return false, cause.err end
  return false, type(cause) == 'string' and worded(cause) or cause
end
function ownPcall(...) return caught(pcall(...)) end`,
  // The engine's `%d` has 32 bits, too few for a time in milliseconds.
  format: `
ownString = over(string, {format = function(form, ...)
  local values, at = {...}, 0
  form = string.gsub(form, '(%%[-+ #%d.]*)(.)', function(head, kind)
    if kind ~= '%' then at = at + 1 end
    local value = (kind == 'd' or kind == 'i') and tonumber(values[at])
    if not value or math.abs(value) < 2^31 then return end
    values[at] = math.modf(value)
    return head:match('[^.]*') .. '.0f'
  end)
  return (string.format(form, unpack(values, 1, select('#', ...))))
end})`,
});

/**
 * Returns a string, a number, false for null, or an array that begins with a marker of RESP; see `fromLua`. A failure has the marker `!`,
 * its text, and its line unless a tail call has lost that.
 */
const RUN = `
local function marked(value)
  local kind = type(value)
  if kind == 'string' or kind == 'number' then return value end
  if kind == 'boolean' then return isResp3 and {'#', value and 1 or 0} or value and 1 end
  if kind ~= 'table' then return false end
  local function field(name, wanted) local found = rawget(value, name) return type(found) == wanted and found end
  if field('err', 'string') then return {'-', value.err} end
  if field('ok', 'string') then return {'+', value.ok} end
  if field('double', 'number') then return {',', ('%.17g'):format(value.double)} end
  if field('big_number', 'string') then return {'(', value.big_number} end
  local text, map, set = field('verbatim_string', 'table'), field('map', 'table'), field('set', 'table')
  if text and type(text.format) == 'string' and type(text.string) == 'string' then return {'=', text.format, text.string} end
  local items = {map and '%' or set and '~' or '*'}
  if map or set then
    for key, item in pairs(map or set) do
      items[#items + 1] = marked(key)
      if map then items[#items + 1] = marked(item) end
    end
  else for at, item in ipairs(value) do items[at + 1] = marked(item) end end
  return items
end
local main, problem = loadstring('local redis, string, pcall = ...;' .. source, '@user_script')
if not main then return {'-', 'ERR Error compiling script (new function): ' .. problem} end
local isDone, result = xpcall(function() return main(over(redis, own), ownString, ownPcall) end, function(cause)
  local text, line = type(cause) == 'table' and rawget(cause, 'err')
  for level = 3, 9 do line = line or select(2, pcall(error, '', level)):match('^user_script:(%d+)') end
  return {'!', type(text) == 'string' and text or 'ERR ' .. worded(tostring(cause)), line}
end)
if isDone then return marked(result) end
return type(result) == 'table' and result or {'!', 'ERR ' .. result}`;

export function preludeOf(source: string): string {
  return CALLS + CORRECTIONS.map(([word, code]) => (source.includes(word) ? code : '')).join('') + RUN;
}
