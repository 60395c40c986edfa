/** The Lua code that is installed once in an engine. It corrects where the engine differs from Redis, and runs and caches the scripts. */
import { NUMBERS } from './lua-numbers.ts';

/** Takes the prelude and a random seed. */
export const INSTALL = "loadstring(ARGV[1], '=prelude')(ARGV[2])";
/** Takes three more arguments than the script: its source, whether that is given, and its SHA-1. Returns an array with its result. */
export const RUN = "return getmetatable('').run()";
/** Keeps its keys and arguments for the next `RUN`, which must have the source and none of its own. */
export const FEED = "getmetatable('').feed()";
/** What `RUN` returns instead if it needs the source. */
export const NOT_COMPILED = 0;
/** The error of a call that ends the script, even inside a `pcall`. */
export const STOP = 'STOP the script is being stopped';

/** The size of the sources whose compiled form is kept. */
const COMPILED_BYTES_MAX = 1024 * 1024;

/** By default, Lua collects garbage when its heap has doubled. Long arguments leave no space for that. */
const FED_PAUSE_PERCENT = 120;

/** Lua unpacks just under 8,000 values, and a script may pass a few more before those that it has unpacked. */
const UNPACKED_MAX = 7990;

/** The host unlocks these tables at the first call of `toggle`, and locks them at the second. */
const HEAD = `
local host, pcall, tonumber, format, setresp = redis.pcall, pcall, tonumber, string.format, redis.setresp
local isRunning, isStopped, isResp3
local function toggle()
  host(tostring(_G), tostring(redis), tostring(string), tostring(math), tostring(struct), tostring(cjson), tostring(cmsgpack),
    tostring(getmetatable('')))
end
math.randomseed((...))
toggle()`;

/** The engine would pass a number with 14 digits, which rounds a time in microseconds. In RESP3 a null is nil. */
const CALLS = `
local function withNils(reply)
  if type(reply) == 'table' then for key, item in pairs(reply) do reply[key] = withNils(item) end end
  return reply or nil
end
local function spread(words, first, last)
  if last - first < ${UNPACKED_MAX} then return unpack(words, first, last) end
  return words[first], spread(words, first + 1, last)
end
local function try(...)
  local words, count = {...}, select('#', ...)
  for at = 1, count do
    local kind = type(words[at])
    if kind == 'number' then words[at] = format('%.17g', words[at])
    elseif kind ~= 'string' then return {err = 'ERR Lua redis lib command arguments must be strings or integers'} end
  end
  local reply
  if count <= ${UNPACKED_MAX} then reply = host(unpack(words, 1, count)) else reply = host(spread(words, 1, count)) end
  if type(reply) == 'table' and reply.err == '${STOP}' then isStopped = true error(reply) end
  if isResp3 then return withNils(reply) end
  return reply
end
redis.pcall = try
function redis.call(...)
  local reply = try(...)
  if type(reply) == 'table' and reply.err then error(reply) end
  return reply
end
function redis.setresp(...)
  if select('#', ...) ~= 1 then error({err = 'ERR redis.setresp() requires one argument.'}) end
  local version = tonumber((...))
  if version ~= 2 and version ~= 3 then error({err = 'ERR RESP version must be 2 or 3.'}) end
  setresp(version)
  isResp3 = version == 3
end`;

/** A setting lasts until its script ends. Otherwise a result would depend on the node, and on the scripts of other clients. */
const SETTINGS = `
local restorers, collect = {}, collectgarbage
local function restoring(name, set, restore)
  return function(...) restorers[name] = restore return set(...) end
end
for name, set in pairs(cjson) do
  local defaults = name:find('^..code_') and {set()}
  if defaults then cjson[name] = restoring(name, set, function() set(unpack(defaults)) end) end
end
_G.collectgarbage = restoring('collector', collect, function() collect('setpause', 200) collect('setstepmul', 200) collect('restart') end)`;

const ERRORS = `
local function worded(text)
  return (text:gsub('__RLUA_E__:global%-read:(.*)', "Script attempted to access nonexistent global variable '%1'"))
end
local function replying(make)
  return function(...)
    if select('#', ...) == 1 and type((...)) == 'string' then return make(...) end
    return {err = 'ERR wrong number or type of arguments'}
  end
end
redis.status_reply = replying(redis.status_reply)
redis.error_reply = replying(function(text)
  text = text:gsub('^%-', '')
  return {err = text:find(' ') and text or 'ERR ' .. text}
end)
local function caught(isDone, ...)
  if isDone then return true, ... end
  local cause = ...
  if isStopped then error(cause) end
  if type(cause) == 'table' and type(cause.err) == 'string' then return false, cause.err end
  return false, type(cause) == 'string' and worded(cause) or cause
end
function _G.pcall(...) return caught(pcall(...)) end`;

/**
 * A result is a string, a number, false for null, or an array that begins with a marker of RESP; see `fromLua`. A failure has the marker `!`,
 * its text, and its line unless a tail call has lost that.
 */
const RUNNER = `
local function marked(value)
  local kind = type(value)
  if kind == 'string' then return value end
  if kind == 'number' then return value < 2^63 and value or -2^63 end
  if kind == 'boolean' then return isResp3 and {'#', value and 1 or 0} or value and 1 end
  if kind ~= 'table' then return false end
  local function field(name, wanted) local found = rawget(value, name) return type(found) == wanted and found end
  if field('err', 'string') then return {'-', value.err} end
  if field('ok', 'string') then return {'+', value.ok} end
  if field('double', 'number') then return {',', format('%.17g', value.double)} end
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
local function located(cause)
  local text, line = type(cause) == 'table' and rawget(cause, 'err')
  for level = 3, 9 do line = line or select(2, pcall(error, '', level)):match('^user_script:(%d+)') end
  return {'!', type(text) == 'string' and text or 'ERR ' .. worded(tostring(cause)), line}
end
local compiled, compiledBytes = {}, 0
local fed
local function append(list, items) local count = #list for at = 1, #items do list[count + at] = items[at] end end
getmetatable('').feed = function()
  if isRunning then error('a script cannot run another') end
  collectgarbage('setpause', ${FED_PAUSE_PERCENT})
  fed = fed or {{}, {}}
  append(fed[1], KEYS) append(fed[2], ARGV)
end
getmetatable('').run = function()
  if isRunning then error('a script cannot run another') end
  local sha, isGiven, source = table.remove(ARGV), table.remove(ARGV) ~= '', table.remove(ARGV)
  if fed then append(KEYS, fed[1]) append(ARGV, fed[2]) fed = nil end
  local main, problem = compiled[sha]
  if not main and not isGiven then return ${NOT_COMPILED} end
  if not main then
    main, problem = loadstring(source, '@user_script')
    if not main then return {{'-', 'ERR Error compiling script (new function): ' .. problem}} end
    if compiledBytes + #source > ${COMPILED_BYTES_MAX} then compiled, compiledBytes = {}, 0 end
    compiled[sha], compiledBytes = main, compiledBytes + #source + 256
  end
  isRunning, isStopped, isResp3 = true, false, false
  local isDone, result = xpcall(main, located)
  if isDone then result = marked(result) elseif type(result) ~= 'table' then result = {'!', 'ERR ' .. result} end
  isRunning = false
  for name, restore in pairs(restorers) do restorers[name] = nil restore() end
  return {result}
end
toggle()`;

export const PRELUDE = HEAD + CALLS + SETTINGS + ERRORS + NUMBERS + RUNNER;
