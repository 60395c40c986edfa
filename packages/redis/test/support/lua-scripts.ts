/** Scripts that probe the border between Lua and Redis. They run with the keys `s` (a string) and `h` (a hash), and three arguments. */

const lines = (text: string): string[] => text.trim().split('\n');

/** No number beyond 64 bits is returned, since C leaves its conversion to the processor. */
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

/** Where the gateway knowingly differs, with the beginning of its reply. The engine's C has a `long` of 32 bits. */
export const DIFFERING_SCRIPTS: Readonly<Record<string, string>> = {
  "return ('%d'):format(2^40)": '$10\r\n2147483647',
  "return string.format('%x', 2^40)": '$8\r\nffffffff',
  "return struct.unpack('<i8', struct.pack('<i8', 2^40))": ':-1',
  'return redis.sha1hex()': "-ERR user_script:1: bad argument #1 to 'sha1hex'",
  "return redis.call('watch')": '-ERR This Redis command is not allowed from script',
  '#!lua\nreturn 1': '-ERR Error compiling script',
};
