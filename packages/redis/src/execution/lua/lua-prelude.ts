/**
 * The Lua code that is installed once in an engine. It corrects where the engine differs from Redis, and runs and
 * caches the scripts.
 */
import { VALUE_BYTES_MAX } from '../../limits.ts';
import { NUMBERS } from './lua-numbers.ts';

/** The code that installs the prelude, which is its argument. */
export const INSTALL = "loadstring(ARGV[1], '=prelude')()";
/** The code that seeds the engine's own random numbers with its argument. */
export const SEED = "getmetatable('').seed(ARGV[1])";
/**
 * The code that runs a script. The script's arguments are followed by its source, a flag that says whether the source
 * is included, and its SHA-1. The code returns an array with the result, or nil if it needs the source.
 */
export const RUN = "return getmetatable('').run()";
/**
 * The code that stores keys and arguments for the next `RUN`. That `RUN` must include the script's source, and no keys
 * or arguments of its own.
 */
export const FEED = "getmetatable('').feed()";
/** The error of a call that ends the script, even inside a `pcall`. */
export const STOP = 'STOP the script is being stopped';

/** The maximum total source size of the cached compiled scripts. */
const COMPILED_BYTES_MAX = 1024 * 1024;
const COMPILED_ENTRY_BYTES = 256;

/**
 * The heap growth that starts a garbage collection after `FEED`. Long arguments leave no space for the default of 200.
 */
const FED_PAUSE_PERCENT = 120;

/**
 * The start of the prelude. It keeps the engine's own functions in locals. The host unlocks the library tables at the
 * first call of `toggleReadOnly`, and locks them at the second.
 */
const HEAD = `
local host = redis.pcall
local setresp = redis.setresp
local pcall = pcall
local tonumber = tonumber
local tostring = tostring
local type = type
local format = string.format
local running = coroutine.running
local randomseed = math.randomseed

local isRunning
local isStopped
local isResp3

local function toggleReadOnly()
  host(
    tostring(_G), tostring(redis), tostring(string), tostring(math),
    tostring(struct), tostring(cjson), tostring(cmsgpack), tostring(getmetatable(''))
  )
end

toggleReadOnly()`;

/**
 * `redis.call` and its relatives. The host reads their arguments from Lua's stack, because the engine would round a
 * number to 14 digits. Lua 5.1 copies the arguments into a table unless the function mentions `...`. In RESP3 a null is
 * nil.
 */
const CALLS = `
local function withNils(reply)
  if type(reply) == 'table' then
    for key, item in pairs(reply) do reply[key] = withNils(item) end
  end
  return reply or nil
end

local function newCall(raises)
  return function(...)
    if false then return ... end
    local thread = running()
    local reply
    if thread then
      reply = host(tostring(thread))
    else
      reply = host()
    end
    local problem = type(reply) == 'table' and reply.err
    if problem == '${STOP}' then
      isStopped = true
      error(reply)
    end
    if problem and raises then error(reply) end
    if isResp3 then return withNils(reply) end
    return reply
  end
end

redis.call = newCall(true)
redis.pcall = newCall(false)

function redis.setresp(...)
  if select('#', ...) ~= 1 then error({err = 'ERR redis.setresp() requires one argument.'}) end
  local version = tonumber((...))
  if version ~= 2 and version ~= 3 then error({err = 'ERR RESP version must be 2 or 3.'}) end
  setresp(version)
  isResp3 = version == 3
end`;

/**
 * The part that restores each setting when its script ends. Otherwise a result would depend on the node, and on other
 * scripts.
 */
const SETTINGS = `
local restorers = {}
local collect = collectgarbage

local function withRestorer(name, set, restore)
  return function(...)
    restorers[name] = restore
    return set(...)
  end
end

for name, set in pairs(cjson) do
  local isSetting = name:find('^encode_') or name:find('^decode_')
  if isSetting then
    local defaults = {set()}
    cjson[name] = withRestorer(name, set, function() set(unpack(defaults)) end)
  end
end

_G.collectgarbage = withRestorer('collector', collect, function()
  collect('setpause', 200)
  collect('setstepmul', 200)
  collect('restart')
end)`;

const ERRORS = `
local function inRedisWords(text)
  return (text:gsub('__RLUA_E__:global%-read:(.*)', "Script attempted to access nonexistent global variable '%1'"))
end

local function withStringArgument(make)
  return function(...)
    if select('#', ...) == 1 and type((...)) == 'string' then return make(...) end
    return {err = 'ERR wrong number or type of arguments'}
  end
end

redis.status_reply = withStringArgument(redis.status_reply)
redis.error_reply = withStringArgument(function(text)
  text = text:gsub('^%-', '')
  local hasCode = text:find(' ')
  return {err = hasCode and text or 'ERR ' .. text}
end)

local function finishPcall(succeeded, ...)
  if succeeded then return true, ... end
  local cause = ...
  if isStopped then error(cause) end
  if type(cause) == 'table' and type(cause.err) == 'string' then return false, cause.err end
  if type(cause) == 'string' then return false, inRedisWords(cause) end
  return false, cause
end

function _G.pcall(...) return finishPcall(pcall(...)) end`;

/**
 * The part behind `RUN`, `FEED` and `SEED`. A result is a string, a number, false for null, or an array that begins
 * with a marker of RESP; see `fromLua`. A failure has the marker `!`, its text, and its line unless a tail call has
 * lost that. A long string has the marker `$`, and the address of a table that holds it, because the engine would copy
 * it three times.
 */
const RUNNER = `
local function field(value, name, wantedType)
  local found = rawget(value, name)
  return found and type(found) == wantedType and found
end

-- A linked list of the result's long strings, which keeps them alive until the host has read them.
local boxes

local function encode(value)
  local kind = type(value)
  if kind == 'string' then
    if #value <= ${VALUE_BYTES_MAX} then return value end
    boxes = {value, boxes}
    return {'$', tostring(boxes)}
  end
  if kind == 'number' then return value < 2^63 and value or -2^63 end
  if kind == 'boolean' then
    if isResp3 then return {'#', value and 1 or 0} end
    return value and 1
  end
  if kind ~= 'table' then return false end
  if field(value, 'err', 'string') then return {'-', value.err} end
  if field(value, 'ok', 'string') then return {'+', value.ok} end
  if field(value, 'double', 'number') then return {',', format('%.17g', value.double)} end
  if field(value, 'big_number', 'string') then return {'(', value.big_number} end
  local verbatim = field(value, 'verbatim_string', 'table')
  local map = field(value, 'map', 'table')
  local set = field(value, 'set', 'table')
  if verbatim and type(verbatim.format) == 'string' and type(verbatim.string) == 'string' then
    return {'=', verbatim.format, verbatim.string}
  end
  local items
  if map then
    items = {'%'}
    for key, item in pairs(map) do
      items[#items + 1] = encode(key)
      items[#items + 1] = encode(item)
    end
  elseif set then
    items = {'~'}
    for member in pairs(set) do items[#items + 1] = encode(member) end
  else
    items = {'*'}
    for at, item in ipairs(value) do items[at + 1] = encode(item) end
  end
  return items
end

local function describeFailure(cause)
  local text = type(cause) == 'table' and rawget(cause, 'err')
  if type(text) ~= 'string' then text = 'ERR ' .. inRedisWords(tostring(cause)) end
  local line
  for level = 3, 9 do
    local _, position = pcall(error, '', level)
    line = position:match('^user_script:(%d+)')
    if line then break end
  end
  return {'!', text, line}
end

local function append(list, items)
  local count = #list
  for at = 1, #items do list[count + at] = items[at] end
end

local compiled = {}
local compiledBytes = 0
local fed

getmetatable('').seed = function(seed)
  if isRunning then error('a script cannot seed the engine') end
  randomseed(seed)
end

getmetatable('').feed = function()
  if isRunning then error('a script cannot run another') end
  collectgarbage('setpause', ${FED_PAUSE_PERCENT})
  if not fed then
    fed = {keys = {}, arguments = {}}
    boxes = nil
    collect()
  end
  append(fed.keys, KEYS)
  append(fed.arguments, ARGV)
end

getmetatable('').run = function()
  if isRunning then error('a script cannot run another') end
  local sha = table.remove(ARGV)
  local sourceFlag = table.remove(ARGV)
  local source = table.remove(ARGV)
  if boxes then
    boxes = nil
    collect()
  end
  if fed then
    append(KEYS, fed.keys)
    append(ARGV, fed.arguments)
    fed = nil
  end

  local main = compiled[sha]
  if not main then
    if sourceFlag == '' then return nil end
    local problem
    main, problem = loadstring(source, '@user_script')
    if not main then return {{'-', 'ERR Error compiling script (new function): ' .. problem}} end
    if compiledBytes + #source > ${COMPILED_BYTES_MAX} then
      compiled = {}
      compiledBytes = 0
    end
    compiled[sha] = main
    compiledBytes = compiledBytes + #source + ${COMPILED_ENTRY_BYTES}
  end

  isRunning = true
  isStopped = false
  isResp3 = false
  local succeeded, result = xpcall(main, describeFailure)
  if succeeded then
    result = encode(result)
  elseif type(result) ~= 'table' then
    result = {'!', 'ERR ' .. result}
  end
  isRunning = false
  for name, restore in pairs(restorers) do
    restorers[name] = nil
    restore()
  end
  return {result}
end

toggleReadOnly()`;

export const PRELUDE = HEAD + CALLS + SETTINGS + ERRORS + NUMBERS + RUNNER;
