/**
 * Scripts that probe the border between Lua and Redis. They run with the keys `s` (a string) and `h` (a hash), and
 * three arguments.
 */

const lines = (text: string): string[] => text.trim().split('\n');

const VALUES = lines(String.raw`
nil
true
false
0
-0
3.99
-3.99
10/2
2^53
2^62
-2^63
''
'a\0\255\r\n'
KEYS
ARGV
{}
{1, 'a', {2, {}}, true, false, 1.5}
{1, nil, 3}
{a = 1}
{1, a = 2}
{ok = 'fine'}
{ok = 'a\r\nb'}
{ok = ''}
{ok = 1}
{ok = 'a\0b'}
{err = 'bad'}
{err = 'MY bad thing'}
{err = '-MY bad'}
{err = ''}
{err = 'a\r\nb'}
{err = 'MY bad\r\n'}
{err = 'MY \255'}
{err = 1}
{err = 'MY bad', ok = 'fine'}
{1, {err = 'MY bad'}, {ok = 'fine'}}
{double = 1.5}
{double = 0.1}
{double = 1/0}
{double = '1'}
{map = {a = 1}}
{map = {}}
{map = {a = {true, false}}}
{set = {a = true}}
{big_number = '123456789012345678901234567890'}
{verbatim_string = {format = 'txt', string = 'a\nb'}}
{verbatim_string = {format = 'markdown', string = ''}}
setmetatable({}, {__index = function() return 'x' end}) ~= nil
tostring
{1, tostring, 2}
cjson.null
redis.error_reply('bad')
redis.error_reply('MY bad thing')
redis.error_reply('-MY bad')
redis.error_reply('-bad')
redis.error_reply('')
redis.error_reply('bad').err
redis.error_reply(1)
redis.error_reply()
redis.status_reply('fine')
redis.status_reply(1)
redis.status_reply()
redis.sha1hex('')
redis.sha1hex(ARGV[3])
redis.call('get', 'absent')
redis.call('get', 'absent') == false
type(redis.call('get', 'absent'))
type(redis.call('lpop', 'absent', 1))
redis.call('mget', 's', 'absent', 'h')
redis.call('hgetall', 'h')
redis.call('type', 'h').ok
redis.call('set', 'n', 1).ok
redis.call('incrby', 'n', '9007199254740993')
cjson.encode(redis.call('hgetall', 'h'))
redis.call('echo', 1.5)
redis.call('echo', 0.1)
redis.call('echo', 1e15)
redis.call('echo', 1767225600123456)
redis.call('echo', 2^63)
redis.call('echo', 1/0)
redis.call('echo', true)
redis.call('echo', {})
redis.call('echo', nil)
redis.pcall('echo', {})
redis.call()
redis.pcall()
redis.call('nosuch')
redis.pcall('nosuch')
redis.call('get')
redis.pcall('get')
redis.call('get', 'h')
redis.pcall('get', 'h')
redis.pcall('get', 'h').err
redis.pcall('incr', 's').err
{pcall(redis.call, 'get', 'h')}
{pcall(redis.call, 'nosuch')}
type(select(2, pcall(redis.call, 'get', 'h')))
{pcall(error, 'bad')}
{pcall(error, {err = 'MY bad'})}
{pcall(function() return nosuch end)}
redis.call('multi')
redis.call('watch', 's')
redis.call('eval', 'return 1', 0)
redis.call('evalsha', 'a', 0)
redis.call('script', 'flush')
redis.call('client', 'id')
redis.call('config', 'get', 'save')
redis.setresp(4)
redis.setresp()
redis.log(redis.LOG_DEBUG, 'a')
{redis.LOG_DEBUG, redis.LOG_VERBOSE, redis.LOG_NOTICE, redis.LOG_WARNING}
{redis.REPL_NONE, redis.REPL_AOF, redis.REPL_REPLICA, redis.REPL_SLAVE, redis.REPL_ALL}
redis.replicate_commands()
redis.set_repl(redis.REPL_ALL)
cjson.encode({1, 'a/b', {a = 0.1}, true, cjson.null, 1e15, {}})
cjson.encode(ARGV)
cjson.decode('[1, 2.5, "\\u00e5", null, true, {"a": 1}]')
cjson.decode('{')
cjson.encode(0/0)
cjson.encode(tostring)
cmsgpack.pack({1, 'a', 1.5, -200, 2^40})
cmsgpack.unpack(cmsgpack.pack({1, {2}, 'a', 2^40}))
{bit.band(12, 10), bit.bxor(-1, 5), bit.tohex(255), bit.lshift(1, 31)}
struct.pack('>I2i4s', 1, -2, 'a')
{tostring(10/2), tostring(1e15), tostring(0.1), tonumber('0x10'), tonumber(ARGV[2]), _VERSION}
string.format('%d %5.2f %s %q', 3, 1.005, 'a', 'b\n')
string.format('%d', 1767225600123)
string.format('%%%s|%15d|%-15i|%+d|%d|%.1f', 'a', 2^40 + 0.5, -2^40 - 0.5, '1767225600123', 7, 2^40)
string.format('%d', 'x')
{struct.size('bi8lLTi5'), struct.size('!4bi4'), struct.size('!bd')}
{struct.unpack('dLc0', struct.pack('dLc0', 1, 2, 'ab'))}
{struct.unpack('<i8', 'a12345678', 2)}
struct.unpack('Lc0', struct.pack('Lc0', 3, 'ab'))
struct.unpack('i8', 'short')
math.random(0)
math.random(1, 2, 3)
math.random('x')
math.random(7, '7')
tonumber()
tonumber('1', 99)
tonumber('1.5', 10.5)
{tonumber(11, '2'), tonumber(nil) == nil}
{cjson.encode_number_precision(3), cjson.encode(1234.5), cjson.encode_number_precision(14)}
redis.call('subscribe', 'a')
redis.call('publish', 'a', 'b')
redis.call('keys', 'h*')
redis.call('scan', 0, 'match', '[hs]', 'type', 'hash', 'count', 1000)
{redis.call('select', 3), redis.call('get', 's'), redis.call('incr', 'n'), redis.call('keys', 'n'), redis.call('del', 'n')}
redis.call('select', 16)
string.format('%d')
{string.len('ab'), ('%s'):format(1), string.format(12)}
{pcall(redis.call, 'echo', {})}
{pcall(function() return 1, nil, 3 end)}
{xpcall(function() redis.call('get', 'h') end, function(cause) return cause.err end)}
redis.error_reply('my bad')
{map = {[1.5] = {set = {[2] = 1}}}}
setmetatable({1}, {__index = function() return 'x' end})
table.concat({string.find('a:b', '(%a):')}, ',')
{math.floor(-1.5), math.max(1, 2), 7 % -3, #ARGV[3]}
loadstring('return 1')()
nosuch
os
print
nil + 1
#nil
ARGV[9].a
('a'):nosuch()
error('bad')
error('MY bad', 0)
error('a\nb')
error('\255')
error({err = 'MY bad'})
error({err = 'bad'})
error(redis.error_reply('MY bad'))
error(1)
error()
assert(false)
assert(nil, 'bad')
`);

export const SCRIPTS: readonly string[] = [
  ...VALUES.flatMap((value) => [`return ${value}`, `redis.setresp(3) return ${value}`]),
  '',
  '-- nothing',
  'return 1, 2',
  'return (',
  'return 1 1',
  'retur 1',
  'local a = 1\nlocal b = = 2',
  'return "a',
  'end',
  '(tostring)(1) error("bad")',
  'a = 1',
  'local a\n\nreturn redis.call("get", "h")',
  'local a\nredis.pcall("get", "h")\nlocal b = redis.call("get", "h")',
  'local a\nlocal b = string.format("%d", {})',
  'local function f() return 1 + f() end f()',
  'redis.call("zadd", "z", 1767225600123.456, "a") return redis.call("zscore", "z", "a")',
  'return coroutine.wrap(function(a) return redis.call("echo", a) .. coroutine.wrap(function() return redis.call("echo", 0.1) end)() end)("x")',
  'return {redis.call("echo", 0/0), redis.call("echo", -(0/0)), redis.pcall("echo", "a", nil)}',
  'for i = 1, 5000 do local s = ("\\255"):rep(i % 60) .. i if redis.call("echo", s) ~= s then return i end end',
  'local t = {} for i, n in ipairs({"9223372036854775807", "-9223372036854775807", "-4294967297"}) do t[i] = tostring(redis.call("incrby", "n" .. i, n)) end return t',
  'function f() end',
  'redis.call = nil',
  'string.nosuch = 1',
  'KEYS[1] = "a" return KEYS',
  'setmetatable(_G, nil)',
  'local a = 1\n\nerror("bad")',
  'local function f()\nreturn redis.call("get", "h") .. ""\nend\nf()',
  'local a\n\nreturn nosuch',
  'redis.call("set", "s", "kept") error("bad")',
  'redis.call("del", "s") redis.call("incr", "h")',
  'for i = 1, 5 do redis.call("rpush", "l", redis.call("incr", "n" .. i % 2)) end return redis.call("lrange", "l", 0, -1)',
  'redis.call("sadd", "e", "a", "b") local m = redis.call("spop", "e") return {m == "a" or m == "b", redis.call("sismember", "e", m)}',
];

/** Each gets the number `n`. */
export const NUMBER_SCRIPTS: readonly string[] = lines(String.raw`
n
{n, {n}, {double = n}, {map = {[1] = n}}}
{tostring(n), n .. '', redis.call('echo', n)}
string.format('%d|%i|%25d|%-25d|%025d|%+d|% d|%.22d|%+025.22d', n, n, n, n, n, n, n, n, n)
string.format('%u|%x|%X|%o|%#x|%#X|%#o|%020x|%#020x|%-20x|%.18x|%#.24o|%+u', n, n, n, n, n, n, n, n, n, n, n, n, n)
('%%|%s|%d|%5.1f|%x'):format('%d', n, n, n)
('%d'):format(('%.17g'):format(n))
string.format('%f|%.0f|%e|%g|%.17g|%#.3G', n, n, n, n, n, n)
string.format('%c', n)
struct.pack('<bBhHiIi3I3', n, n, n, n, n, n, n, n)
struct.pack('>i8I8lLTi5I6i7<i8I8lLTi5I6i7', n, n, n, n, n, n, n, n, n, n, n, n, n, n, n, n)
exact(struct.unpack('bBhHiIi3I3fd', struct.pack('bBhHiIi3I3fd', n, n, n, n, n, n, n, n, n, n)))
exact(struct.unpack('>i8I8lLT<i5I6i7', struct.pack('>i8I8lLT<i5I6i7', n, n, n, n, n, n, n, n)))
exact(struct.unpack('>sLc0lxBc0L', struct.pack('>sLc0lxBc0L', 'a', 3, '123', n, 0, '', n)))
cmsgpack.pack(n, {n}, {[n == n and n or 1] = 1})
exact(cmsgpack.unpack(cmsgpack.pack(n, -n)))
exact(cmsgpack.unpack(struct.pack('>BI4Bi4Bi8BI8', 206, n, 210, n, 211, n, 207, math.abs(n) % 2^63)))
cjson.encode({n, {a = n}})
exact(cjson.decode(('%.17g'):format(n)))
{bit.tobit(n), bit.bnot(n), bit.band(n, -1), bit.bor(n, 1), bit.bxor(n, n + 1), bit.bswap(n), bit.tohex(n), bit.tohex(1, n)}
{bit.lshift(n, 1), bit.rshift(n, 1), bit.arshift(n, 1), bit.rol(n, 5), bit.ror(n, 5), bit.lshift(1, n)}
exact(math.floor(n), math.ceil(n), math.abs(n), math.max(n, 1), math.min(n, 1), math.ldexp(n, 3), math.modf(n))
exact(math.fmod(math.abs(n), 7), n % 1000, n * n, n / 3, math.sqrt(math.abs(n)), math.frexp(n))
math.randomseed(n) or exact(math.random(), math.random(1000), math.random(-5, 2^30))
math.randomseed(1) or math.random(n)
math.randomseed(1) or math.random(n, n + 9)
({[n == n and n or 1] = 'found'})[n]
`).map(
  (value) =>
    "local function exact(...) local all = {...} for at, each in ipairs(all) do all[at] = type(each) == 'number' and ('%.17g'):format(each) or each end return all end " +
    `local n = tonumber(ARGV[1]) local result = ${value} return result`,
);

/** Around the limits of 32, 53 and 64 bits. */
export const EDGE_NUMBERS: readonly string[] = [
  ...[0, 0.5, 1, 255, 1767225600123, 1767225600123456, 1e300],
  ...[31, 32].flatMap((bits) => [-1, -0.5, 0, 1].map((step) => 2 ** bits + step)),
  ...[53, 63, 64].flatMap((bits) => [2 ** bits - 2 ** (bits - 53), 2 ** bits, 2 ** bits + 2 ** (bits - 52)]),
  'inf',
].flatMap((number) => [`${number}`, `-${number}`]);

export const DIGITS: readonly string[] = [
  ...['', ' ', ' 10 ', '1 0', '-0', '+7', '- 7', '1.5', '1e3', '0x', '0xff', '-0X1f', 'zz', '7\0', 'inf'],
  ...[31n, 32n, 53n, 63n, 64n, 70n].flatMap((bits) =>
    [-1n, 0n, 1n].flatMap((step) => [2, 10, 16, 36].map((base) => (2n ** bits + step).toString(base))),
  ),
].flatMap((text) => [text, `-${text}`]);

/** Each tries to leave something behind that `OBSERVER` would show. */
export const MEDDLERS: readonly string[] = [
  ...['_G', 'redis', 'string', 'math', 'struct', 'cjson', 'cmsgpack', 'bit', 'table', 'coroutine']
    .concat("getmetatable('')", 'getmetatable(_G)')
    .flatMap((table) => [
      `${table}.left = 1`,
      `rawset(${table}, 'left', 1)`,
      `table.insert(${table}, 1)`,
      `setmetatable(${table}, {})`,
      `${table}[next(${table})] = nil`,
    ]),
  ...lines(String.raw`
KEYS.left = 1 ARGV.left = 1 setmetatable(ARGV, {})
redis.pcall(tostring(_G), tostring(string)) string.left = 1
getmetatable('').run()
redis.setresp(3)
redis.call('select', 1)
redis.pcall('select', 99)
cjson.encode_number_precision(2) cjson.encode_sparse_array(true, 1, 1) cjson.encode_invalid_numbers(true)
cjson.encode_max_depth(1) cjson.decode_max_depth(1) cjson.decode_invalid_numbers(false) error('ends early')
collectgarbage('setpause', 1000) collectgarbage('setstepmul', 1) collectgarbage('stop')
math.randomseed(1)
coroutine.yield()
`),
];

export const OBSERVER = `
local sizes = {}
for at, each in ipairs({_G, redis, string, math, struct, cjson, cmsgpack, bit, table, coroutine, getmetatable(''), getmetatable(_G), KEYS, ARGV}) do
  sizes[at] = getmetatable(each) and 1000 or 0
  for _ in pairs(each) do sizes[at] = sizes[at] + 1 end
end
local drawn = math.random()
math.randomseed(1)
return {sizes, drawn == math.random(), redis.call('get', 's'), redis.call('get', 'absent') == false,
  cjson.encode({{1234.5678, nil, 3}}), cjson.decode('[[0x10]]'), (pcall(cjson.encode, 1/0)),
  collectgarbage('setpause', 200), collectgarbage('setstepmul', 200)}`;

/** Where the gateway knowingly differs, with the beginning of its reply. */
export const DIFFERING_SCRIPTS: Readonly<Record<string, string>> = {
  "return struct.pack('!bi8', 1, 1)":
    '-ERR user_script:1: struct: "!" beside an integer of more than 4 bytes is unsupported',
  "return struct.pack('i16', 1)": '-ERR user_script:1: struct: integers of more than 8 bytes are unsupported',
  // Redis reads an unsigned integer from 2^63 on as a negative one.
  "return tostring(cmsgpack.unpack(struct.pack('>BI8', 207, 2^63)))": '$19\r\n9.2233720368548e+18',
  "return redis.call('blpop', 'absent', 0)": '$-1',
  "return redis.call('xread', 'block', 0, 'streams', 'absent', 0)": '$-1',
  "return redis.call('lcs', 'absent', 'absent')": "-ERR Unknown Redis command called from script: 'lcs' is unsupported",
  "return redis.pcall('DBSIZE')": "-ERR Unknown Redis command called from script: 'dbsize' is unsupported",
  'return redis.sha1hex()': "-ERR user_script:1: bad argument #1 to 'sha1hex'",
  "return redis.call('watch')": '-ERR This Redis command is not allowed from script',
  '#!lua\nreturn 1': '-ERR Error compiling script',
};
