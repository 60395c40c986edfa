/** For each recursive part of the Lua engine, a script that takes it to the depth ARGV[1]. Each first writes KEYS[1]. */

const nested = 'local t = {1} for i = 2, n do t = {t} end';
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
};

export const DEEP_SCRIPTS = Object.entries(BODIES).map(([name, body]) => ({
  name,
  script: `redis.call('set', KEYS[1], ARGV[1]) local n = tonumber(ARGV[1]) ${body}`,
}));
