/** The five rules of scripts on the event loop. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it, onTestFinished, vi } from 'vitest';
import type { Done, Outcome } from '../src/execution/run-batch.ts';
import { LoopTurns, SCRIPT_TURNS } from '../src/execution/threads/loop-turns.ts';
import { PENALTY_MAX } from '../src/execution/threads/script-records.ts';
import { ScriptPlaces } from './support/script-places.ts';

const STOPPED: Outcome = { type: 'stopped', index: 0, reason: 'it ran for too long' };
const evalOf = (source: string, ...args: string[]) => [['eval', source, '0', ...args]];
const repliesOf = (outcome: Outcome) => (outcome as Done).replies;

const ENDLESS = 'while true do end';
const LONG = "local s = ('a'):rep(1000) for i = 1, 7 do s = s .. s end";
const LIST = 'local t = {} for i = 1, 500 do t[i] = -i end';
/** Each would take minutes or more, or exhaust a thread. */
const RUNAWAYS = {
  'an endless loop': ENDLESS,
  'endless tail calls': 'local function f() return f() end f()',
  'a loop around pcall': `while true do pcall(function() ${ENDLESS} end) end`,
  'a loop that catches errors': 'while true do pcall(error) end',
  'a loop around xpcall': `local function f() ${ENDLESS} end while true do xpcall(f, f) end`,
  'a loop around coroutines': `while true do coroutine.resume(coroutine.create(function() ${ENDLESS} end)) end`,
  'an endless metamethod': `return pcall(tostring, setmetatable({}, {__tostring = function() ${ENDLESS} end}))`,
  'a pattern that backtracks': "return pcall(string.find, ('a'):rep(40), ('a*'):rep(40) .. 'b')",
  'a pattern that recurses': "return pcall(string.match, ('a'):rep(50000), ('a?'):rep(50000))",
  'a plain search': `${LONG} local p = s:sub(60000) .. 'b' while true do s:find(p, 1, true) end`,
  'an empty repetition': "while true do string.rep('', 2^31 - 1) end",
  'a long repetition': "return pcall(string.rep, 'abc', 2^28)",
  'a string that doubles': "local s = 'a' while true do pcall(function() s = s .. s end) end",
  'a table that grows': 'local t = {} while true do t[#t + 1] = {} end',
  'table.concat': `${LIST} while true do table.concat(t) end`,
  'table.sort': `${LIST} while true do table.sort(t) end`,
  'table.insert far below the start': 'table.insert({}, -2^31 + 1, 1)',
  unpack: `${LIST} while true do unpack(t) end`,
  'JSON of a shared table': 'local t = {} for i = 1, 60 do t = {t, t} end return pcall(cjson.encode, t)',
  'deep JSON': "cjson.decode_max_depth(1e6) while true do pcall(cjson.decode, ('['):rep(7000)) end",
  'MessagePack of a cycle': 'local t = {} for i = 1, 9 do t[i] = t end return pcall(cmsgpack.pack, t)',
  'struct.pack': "while true do struct.pack(('x'):rep(500)) end",
  'redis.sha1hex': `${LONG} while true do redis.sha1hex(s) end`,
  'redis.log': `${LONG} while true do redis.log(redis.LOG_DEBUG, s) end`,
  'the compiler': "local s = ('local a do end '):rep(150) while true do loadstring(s) end",
  'the collector': 'while true do collectgarbage() end',
  'a result that shares tables': 'local t = {} for i = 1, 60 do t = {t, t} end return t',
  'a loop that catches the end of its commands': "while true do xpcall(function() redis.call('ping') end, type) end",
};

it('hands over each runaway script, and then runs other scripts as before', async () => {
  const places = new ScriptPlaces();
  const next = evalOf("return {redis.call('exists', 'lost'), cjson.decode('[[7]]')[1][1]}");
  places.threadOutcome = STOPPED;
  await places.introduce(next);
  for (const [name, source] of Object.entries(RUNAWAYS)) {
    const runaway = evalOf(`redis.call('set', 'lost', 1) ${source}`);
    await places.introduce(runaway);
    expect(await places.run(runaway), name).toBe(STOPPED);
    expect(repliesOf(await places.run(next)), name).toEqual(['*2\r\n:0\r\n:7\r\n']);
  }
  const { length } = Object.keys(RUNAWAYS);
  expect(places.counts).toEqual({ loop: 2 * length, thread: length });
});

/** The bodies of endless loops, each with the most rounds that it may complete. */
const COSTLY_ROUNDS = {
  "redis.call('exists', 'a')": 500,
  "redis.call('sismember', 'a', s)": 8,
  "redis.call('get', 'long')": 8,
  "redis.call('strlen', 'long' .. i)": 8,
  "redis.call('setrange', 'a' .. i, 4000000, 'x')": 0,
  "redis.call('srandmember', 'set', -5000)": 0,
  "redis.call('lpos', 'list', 'absent')": 0,
  "redis.call('sscan', 'names', 0, 'match', '*' .. ('x'):rep(25) .. 'y*')": 0,
  'redis.sha1hex(s)': 8,
  'local copy = s .. i': 120,
};

it('counts the bytes and elements that commands and libraries handle', async () => {
  const places = new ScriptPlaces();
  for (const suffix of ['', ...Array(20).keys()]) places.keys.set(`long${suffix}`, 'x'.repeat(128_000));
  const fill = "redis.call('sadd', 'set', 1) for i = 1, 1100 do redis.call('rpush', 'list', ('x'):rep(1000)) end";
  places.commit(await places.runInThread(evalOf(fill)));
  places.commit(await places.runInThread([['sadd', 'names', ...[1, 2, 3, 4].map((end) => 'x'.repeat(9000) + end)]]));
  places.threadOutcome = STOPPED;
  const read = vi.spyOn(places.keys, 'get');
  for (const [body, roundsMax] of Object.entries(COSTLY_ROUNDS)) {
    const loop = evalOf(`${LONG} for i = 1, 1e9 do redis.call('exists', 'round ' .. i) ${body} end`);
    await places.introduce(loop);
    read.mockClear();
    expect(await places.run(loop), body).toBe(STOPPED);
    const begunRounds = read.mock.calls.filter(([key]) => key.startsWith('round ')).length;
    expect(begunRounds, body).toBeGreaterThan(0);
    expect(begunRounds - 1, body).toBeLessThanOrEqual(roundsMax);
  }
});

it('shares one budget of steps among the scripts of a batch', async () => {
  const places = new ScriptPlaces();
  const script = evalOf('for i = 1, 200000 do end return 1');
  places.threadOutcome = STOPPED;
  await places.introduce(script);
  for (let runs = 0; runs < 3; runs += 1) expect(repliesOf(await places.run(script))).toEqual([':1\r\n']);
  expect(await places.run(Array.from({ length: 8 }, () => script).flat())).toBe(STOPPED);
});

it('hands over a script whose turn has ended', async () => {
  const places = new ScriptPlaces();
  const script = evalOf("for i = 1, 9 do redis.pcall('incr', 'n') end return redis.call('get', 'n')");
  await places.introduce(script);
  let checks = 10;
  places.hasTime = () => checks-- > 0;
  expect(repliesOf(await places.run(script))).toEqual(['$1\r\n9\r\n']);
  expect(places.counts).toEqual({ loop: 1, thread: 1 });
});

it('sends scripts to the thread once others have used up the turn, and holds that against none of them', async () => {
  vi.useFakeTimers({ toFake: ['performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const places = new ScriptPlaces({ realTurns: new LoopTurns(SCRIPT_TURNS) });
  places.threadOutcome = STOPPED;
  const read = vi.spyOn(places.keys, 'get').mockImplementation(() => void vi.advanceTimersByTime(1));
  const runaways = Array.from({ length: 20 }, (_, at) => evalOf(`redis.call('get', 'a') ${ENDLESS} -- ${at}`));
  const short = evalOf('return 1');
  for (const script of [...runaways, short]) await places.introduce(script);
  const outcomes = await Promise.all([...runaways, short].map((script) => places.run(script)));
  expect(new Set(outcomes)).toEqual(new Set([STOPPED]));
  expect(read).toHaveBeenCalledOnce();
  await nextTurn();
  expect(repliesOf(await places.run(short))).toEqual([':1\r\n']);
});

it('keeps a short script on the event loop although a busy machine interrupts some of its runs', async () => {
  const places = new ScriptPlaces();
  const script = evalOf('return 1');
  places.threadOutcome = { type: 'done' } as Outcome;
  places.hasTime = () => false;
  for (let runs = 0; runs < 200; runs += 1) await places.run(script);
  expect(places.counts.loop).toBeLessThan(30);
  places.counts.loop = 0;
  places.hasTime = () => places.counts.loop % 20 !== 0;
  for (let runs = 0; runs < 200; runs += 1) await places.run(script);
  expect(places.counts.loop).toBeGreaterThan(160);
});

it('hands over a script whose key needs a wait, even if it catches the error', async () => {
  const places = new ScriptPlaces();
  places.keys.set('a', 'stored');
  const script = evalOf("local v xpcall(function() v = redis.call('get', 'a') end, type) return v");
  await places.introduce(script);
  places.readsAtOnce = false;
  expect(repliesOf(await places.run(script))).toEqual(['$6\r\nstored\r\n']);
  expect(places.counts).toEqual({ loop: 1, thread: 1 });
});

it('keeps a script off the event loop until it has ended in the thread', async () => {
  const places = new ScriptPlaces();
  places.threadOutcome = STOPPED;
  for (let runs = 0; runs < 5; runs += 1) await places.run(evalOf(ENDLESS));
  expect(places.counts).toEqual({ loop: 0, thread: 5 });
});

it('tries a long script ever more rarely, and returns to the event loop once it is short', async () => {
  const places = new ScriptPlaces();
  const source = 'for i = 1, ARGV[1] do end';
  places.threadOutcome = { type: 'done' } as Outcome;
  for (let runs = 0; runs < 3 * PENALTY_MAX; runs += 1) await places.run(evalOf(source, '1e9'));
  expect(places.counts.loop).toBeLessThanOrEqual(Math.log2(PENALTY_MAX) + 2);
  for (let runs = 0; runs < PENALTY_MAX; runs += 1) await places.run(evalOf(source, '1'));
  const { thread } = places.counts;
  await places.run(evalOf(source, '1'));
  expect(places.counts.thread).toBe(thread);
});

it('draws other random numbers after each failure of the engine', async () => {
  const places = new ScriptPlaces();
  const draw = evalOf('return math.random(2^30) .. math.random(2^30)');
  places.threadOutcome = STOPPED;
  await places.introduce(draw);
  const drawn = new Set<string>();
  for (let round = 0; round < 3; round += 1) {
    const runaway = evalOf(`${ENDLESS} -- ${round}`);
    await places.introduce(runaway);
    await places.run(runaway);
    drawn.add(repliesOf(await places.run(draw)).join());
  }
  expect(drawn.size).toBe(3);
});

it('runs every script in the thread if the engine cannot start', async () => {
  const places = new ScriptPlaces({ luaProgram: 'throw new RangeError("no address space")' });
  for (let runs = 0; runs < 3; runs += 1) expect(repliesOf(await places.run(evalOf('return 1')))).toEqual([':1\r\n']);
});
