/**
 * Large requests on the Redis port of three nodes: their time, the latency of a client of other keys, the elections,
 * and the peak RSS.
 */
import Bull from 'bull';
import { Queue } from 'bullmq';
import { Argument } from 'commander';
import { Redis } from 'ioredis';
import { setTimeout as delay } from 'node:timers/promises';
import { Cluster, ELECTIONS } from './lib/cluster.js';
import { benchmark, positiveInteger } from './lib/flags.js';
import { millisecondsOf, until } from './lib/load.js';
import { HOST, untilQuiet, watchMemory } from './lib/processes.js';
import { table } from './lib/table.js';

const loads = { multi, script, del, drain, bulk };
const command = benchmark('large-transactions', 'Measures large requests on the Redis port.')
  .addArgument(new Argument('[loads...]', 'default: all').choices(Object.keys(loads)))
  .option('--keys <n>', 'of a request; the queues get jobs in proportion', positiveInteger, 128_000)
  .option('--tagged', 'all keys of a request share a tag')
  .option('--memory <size>', 'budget of each server', '1GiB')
  .parse();
const flags = command.opts();
/** With its name, a key then has 131 bytes, and 128,000 keys have 16 MiB. */
const VALUE = 'v'.repeat(120);
const INCREMENT = "for i = 1, ARGV[2] do redis.call('incr', ARGV[1] .. i) end";

const cluster = await Cluster.start({ flags: ['--redis-port', 0, '--memory', flags.memory] });
const node = { host: HOST, port: (await cluster.status(0)).redisPort };
const [redis, bystander] = [new Redis(node), new Redis(node)];
const times = (count, make) => Array.from({ length: Math.round(count) }, (_, at) => make(at));
const named = (name) => (flags.tagged ? `{${name}}` : name);
const row = table([
  'Request',
  'Seconds',
  'Until unlocked',
  "Bystander's p99 ms",
  'Its errors',
  'Elections',
  'Peak RSS MiB',
]);
for (const [name, load] of Object.entries(loads)) if (!command.args.length || command.args.includes(name)) await load();
redis.disconnect();
bystander.disconnect();
await cluster.stop('SIGTERM');

async function measure(name, request) {
  await untilQuiet(cluster.pids);
  const elections = async () => (await cluster.metrics())(ELECTIONS);
  const [before, peaks, latencies] = [await elections(), cluster.pids.map((pid) => watchMemory([pid])), []];
  let [errors, isDone] = [0, false];
  const use = () =>
    bystander
      .eval(INCREMENT, 0, `other${latencies.length % 50}`, 1)
      .catch(({ message }) => process.stderr.write(`bystander's error ${(errors += 1)}: ${message}\n`));
  const using = (async () => {
    for (; !isDone; await delay(5)) latencies.push(await millisecondsOf(use));
  })();
  const ms = await millisecondsOf(request);
  const finishMs = await millisecondsOf(() => until('the last finish', isFinished, 100));
  isDone = true;
  await using;
  const p99 = latencies.sort((a, b) => a - b)[Math.floor(0.99 * latencies.length)];
  row(
    name,
    ms / 1000,
    finishMs / 1000,
    p99,
    errors,
    (await elections()) - before,
    Math.max(...peaks.map((peak) => peak())) / 2 ** 20,
  );
}

async function isFinished() {
  const { groups } = await cluster.status(0);
  return !groups.some(({ intents }) => intents > 0);
}

async function multi() {
  const commands = redis.multi(times(flags.keys, (at) => ['set', named('multi') + at, VALUE]));
  await measure(`MULTI of ${flags.keys} SETs`, () => commands.exec());
}

async function script() {
  for (const count of [flags.keys / 10, flags.keys])
    await measure(`Script with ${count} INCRs`, () => redis.eval(INCREMENT, 0, named(`s${count}-`), count));
}

async function del() {
  await redis.mset(times(flags.keys, (at) => [named('del') + at, VALUE]).flat());
  await measure(`DEL of ${flags.keys} keys`, () => redis.del(times(flags.keys, (at) => named('del') + at)));
}

async function drain() {
  const [queue, jobs] = [new Queue(named('drain'), { connection: node }), Math.round(flags.keys / 6.4)];
  await queue.addBulk(times(jobs, (at) => ({ name: 'mail', data: { at } })));
  await measure(`BullMQ: drain() of ${jobs} jobs`, () => queue.drain());
  await queue.close();
}

async function bulk() {
  const queue = new Bull(named('bulk'), { redis: node });
  const jobs = times(flags.keys / 12.8, (at) => ({ data: { at } }));
  await measure(`Bull: addBulk of ${jobs.length} jobs`, () => queue.addBulk(jobs));
  await queue.close();
}
