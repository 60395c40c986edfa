/**
 * For each recursive part and each other limit of the Lua engine, a script that takes it to the depth or size ARGV[1].
 * Each first writes KEYS[1].
 */

const nested = 'local t = {1} for i = 2, n do t = {t} end';
const filled = 'local t = {} for i = 1, n do t[i] = i end';
const depthOf = 'local d = 0 while type(t) == "table" do t, d = t[1], d + 1 end return d';
const compiles = (open: string, inner: string, close: string): string =>
  `return type(assert(loadstring(string.rep('${open}', n) .. '${inner}' .. string.rep('${close}', n))))`;
const recurses = (step: string): string => `local function f(n) if n == 0 then return 'x' end ${step} end return #f(n)`;

const BODIES = {
  functions: compiles('local function f() ', '', ' end'),
  blocks: compiles('do ', '', ' end'),
  parentheses: `return assert(loadstring('return ' .. string.rep('(', n) .. '1' .. string.rep(')', n)))()`,
  'gsub callbacks': recurses("return (string.gsub('<a>', 'a', function() return f(n - 1) end))"),
  pcalls: recurses('return (select(2, assert(pcall(f, n - 1))))'),
  coroutines: recurses('return (coroutine.wrap(f)(n - 1))'),
  metamethods: recurses('return setmetatable({}, {__index = function() return f(n - 1) end}).x'),
  'sort callbacks': recurses('local r table.sort({1, 2}, function() r = r or f(n - 1) return false end) return r'),
  'Lua calls': recurses("return f(n - 1) .. ''"),
  'decoded JSON': `local t = cjson.decode(string.rep('[', n) .. '1' .. string.rep(']', n)) ${depthOf}`,
  'encoded JSON': `${nested} return #cjson.encode(t)`,
  'JSON beyond its default depth, within callbacks': `cjson.decode_max_depth(1e6)
    local function f(calls)
      if calls > 0 then return (string.gsub('a', 'a', function() return f(calls - 1) end)) end
      return tostring((pcall(cjson.decode, string.rep('[', n) .. string.rep(']', n))))
    end
    local result = f(190) cjson.decode_max_depth(1000) return result`,
  'unpacked MessagePack': `local t = cmsgpack.unpack(string.rep('\\145', n) .. '\\1') ${depthOf}`,
  patterns: "return #string.match(string.rep('a', n), string.rep('a?', n))",
  captures: "return select('#', string.match(string.rep('a', n), string.rep('(a)', n)))",
  locals: compiles('local a ', '', ''),
  upvalues: `local names = {} for i = 1, n do names[i] = 'v' .. i end names = table.concat(names, ',')
    return type(assert(loadstring('local ' .. names .. ' return function() return ' .. names .. ' end')))`,
  registers: "return type(assert(loadstring('return math.max(' .. string.rep('1,', n) .. '1)')))",
  concatenations: `return #assert(loadstring('return ' .. string.rep('"a"..', n) .. '"a"'))()`,
  constructors: compiles('x = {', '', '}'),
  'unpacked values': `${filled} return select('#', unpack(t))`,
  'unpacked bytes': "return select('#', string.rep('a', n):byte(1, -1))",
  'arguments of a command': `${filled} redis.call('del', 'list') return redis.call('rpush', 'list', 1, 2, unpack(t))`,
  'values of a coroutine': `${filled} return select('#', coroutine.wrap(function(...) coroutine.yield(...) end)(unpack(t)))`,
  'live coroutines':
    'local t = {} for i = 1, n do t[i] = coroutine.wrap(function() coroutine.yield() end) t[i]() end return #t',
  'packed MessagePack': `${nested} return cmsgpack.pack(t)`,
  'values in MessagePack': `${filled} return #cmsgpack.pack(unpack(t))`,
  'values in a struct': "return select('#', struct.unpack(string.rep('b', n), string.rep('a', n)))",
  'sparse JSON': 'return #cjson.encode({[1] = 1, [n] = 1})',
  'a formatted width': "return #string.format('%' .. n .. '.' .. n .. 'f', 1e300)",
  'a chain of metatables': 'local t = {x = 1} for i = 1, n do t = setmetatable({}, {__index = t}) end return t.x',
  'errors in error handlers':
    'local function f(e) if e < n then error(e + 1, 0) end return e end return tostring(select(2, xpcall(function() error(0, 0) end, function(e) return f(tonumber(e)) end)))',
};

export const DEEP_SCRIPTS = Object.entries(BODIES).map(([name, body]) => ({
  name,
  script: `redis.call('set', KEYS[1], ARGV[1]) local n = tonumber(ARGV[1]) ${body}`,
}));
