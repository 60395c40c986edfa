/**
 * How unions, intersections, XACK and GEOSEARCH scale with the size of a collection on the Redis port.
 * The two sizes of a command take alternating turns, and every reply is checked.
 */
import assert from 'node:assert/strict';
import { Redis } from 'ioredis';
import { Cluster } from './lib/cluster.js';
import { benchmark, positiveInteger } from './lib/flags.js';
import { millisecondsOf } from './lib/load.js';
import { HOST, untilQuiet } from './lib/processes.js';
import { alternate, median, medians, ratios } from './lib/statistics.js';
import { showSpread, table } from './lib/table.js';

const LARGE = 100_000;
const FILLED_AT_ONCE = 1000;
const PROBED_MEMBERS = 10;
const SHORT_CALLS_PER_TURN = 15;
/** A prime. Its multiples visit every element once, and seldom the same page twice in a row. */
const STRIDE = 7919;

const flags = benchmark('collections', 'Measures set algebra, consumer groups and GEO at two sizes on the Redis port.')
  .option('--turns <n>', 'of each size, for each row', positiveInteger, 5)
  .parse()
  .opts();

const cluster = await Cluster.start({ flags: ['--redis-port', 0] });
const { redisPort } = await cluster.status(0);
const redis = new Redis({ host: HOST, port: redisPort, retryStrategy: null });

const row = table(['Command', 'Small size', 'Large size', 'Small ms', 'Large ms', 'Large ÷ small (quartiles)']);
await compare('SUNION', 10_000, 1, (size) => union('sadd', size, async (keys) => (await redis.sunion(keys)).length));
await compare(`SINTER with ${PROBED_MEMBERS} members`, 1000, SHORT_CALLS_PER_TURN, intersection);
await compare('XACK', 1000, SHORT_CALLS_PER_TURN, acknowledgement);
await compare(`GEOSEARCH that finds ${PROBED_MEMBERS}`, 1000, SHORT_CALLS_PER_TURN, geoSearch);
await compare('ZUNIONSTORE', 10_000, 1, (size) => union('zadd', size, (keys) => redis.zunionstore('out', 2, keys)));
redis.disconnect();
await cluster.stop();

/** `prepare` stores the data of a size, and returns a function that makes one call and returns its milliseconds. */
async function compare(name, small, callsPerTurn, prepare) {
  const sides = [await prepare(small), await prepare(LARGE)];
  const measure = async (call) => {
    const times = [];
    while (times.length < callsPerTurn) times.push(await call());
    return { ms: median(times) };
  };
  await alternate(sides, 1, measure);
  await untilQuiet(cluster.pids);
  const results = await alternate(sides, flags.turns, measure);
  const times = results.map((turns) => medians(turns).ms);
  row(name, small, LARGE, ...times, showSpread(ratios(results[1], results[0], 'ms')));
}

async function union(add, size, unite) {
  const keys = [await fill(add, 0, size / 2), await fill(add, size / 2, size)];
  return () => millisecondsOf(async () => assert.equal(await unite(keys), size));
}

async function intersection(size) {
  const key = await fill('sadd', 0, size);
  const next = scattered(size);
  return async () => {
    const members = Array.from({ length: PROBED_MEMBERS }, () => memberOf(next()));
    await redis.multi().del('probe').sadd('probe', members).exec();
    return millisecondsOf(async () => assert.equal((await redis.sinter(key, 'probe')).length, PROBED_MEMBERS));
  };
}

async function acknowledgement(size) {
  const key = `stream:${size}`;
  await redis.xgroup('CREATE', key, 'group', '$', 'MKSTREAM');
  const script = "for i = 1, ARGV[1] do redis.call('xadd', KEYS[1], '1-*', 'field', 'value') end";
  for (let count = 0; count < size; count += FILLED_AT_ONCE) {
    await redis.eval(script, 1, key, FILLED_AT_ONCE);
    await redis.xreadgroup('GROUP', 'group', 'consumer', 'STREAMS', key, '>');
  }
  assert.equal((await redis.xpending(key, 'group'))[0], size);
  const next = scattered(size);
  return async () => {
    const id = `1-${next()}`;
    const ms = await millisecondsOf(async () => assert.equal(await redis.xack(key, 'group', id), 1));
    // The entry becomes pending again, so that the size stays the same.
    await redis.xclaim(key, 'group', 'consumer', 0, id, 'FORCE', 'JUSTID');
    return ms;
  };
}

/** The points fill one square degree. Each search has the radius within which it finds the wanted number. */
async function geoSearch(size) {
  const key = `points:${size}`;
  const position = () => [10 + Math.random(), 50 + Math.random()];
  for (let count = await redis.zcard(key); count < size; count += FILLED_AT_ONCE)
    await redis.geoadd(
      key,
      Array.from({ length: FILLED_AT_ONCE }, (_, at) => [...position(), memberOf(count + at)]).flat(),
    );
  const search = (centre, metres, ...options) =>
    redis.geosearch(key, 'FROMLONLAT', ...centre, 'BYRADIUS', metres, 'm', 'WITHDIST', ...options);
  const nearest = (centre, count) => search(centre, 200_000, 'COUNT', count);
  // All radii are found first, so that finding one does not warm the pages of the next search.
  const circles = [];
  while (circles.length < (flags.turns + 1) * SHORT_CALLS_PER_TURN) {
    const centre = position();
    const [[, last], [, next]] = (await nearest(centre, PROBED_MEMBERS + 1)).slice(-2);
    circles.push({ centre, metres: (Number(last) + Number(next)) / 2 });
  }
  return () => {
    const { centre, metres } = circles.pop();
    return millisecondsOf(async () => assert.equal((await search(centre, metres)).length, PROBED_MEMBERS));
  };
}

/** Stores a set or sorted set of the members from number `from` up to `to`, and returns its key. */
async function fill(add, from, to) {
  const key = `${add}:${from}-${to}`;
  for (let start = from; start < to; start += FILLED_AT_ONCE) {
    const numbers = Array.from({ length: FILLED_AT_ONCE }, (_, at) => start + at);
    await redis[add](
      key,
      numbers.flatMap((number) => (add === 'zadd' ? [number, memberOf(number)] : memberOf(number))),
    );
  }
  return key;
}

function memberOf(number) {
  return `member:${String(number).padStart(6, '0')}`;
}

/** Returns a function that yields the numbers below `size` in a scattered order. */
function scattered(size) {
  let last = 0;
  return () => (last = (last + STRIDE) % size);
}
