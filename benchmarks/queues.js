/**
 * BullMQ and lone Redis commands on the Redis port of three nodes, beside one Redis that syncs every write, and beside
 * a replicated PostgreSQL.
 */
import path from 'node:path';
import { benchmark, builtCheckout, names, positiveInteger } from './lib/flags.js';
import { untilQuiet } from './lib/processes.js';
import { slowDownSyncs, slowSyncOption } from './lib/slow-syncs.js';
import { alternate, medians, ratios } from './lib/statistics.js';
import { showSpread, table } from './lib/table.js';
import {
  addJobs,
  backlog,
  crowdOfHsets,
  loneConsumer,
  loneEval,
  loneHset,
  loneSet,
  pacedJobs,
} from './queues/loads.js';
import { kvorumStore, postgresStore, redisStore } from './queues/stores.js';

/** With fewer jobs, the JIT compiler would still be at work after the turns that warm up. */
const SERIAL_JOBS = 2000;
const WARM_UP_TURNS = 3;

const loads = {
  concurrent: { title: 'Concurrent jobs', isQueue: true, run: (side) => backlog(side, flags) },
  serial: {
    title: 'One job at a time',
    isQueue: true,
    run: (side) => backlog(side, { jobs: flags.serialJobs, concurrency: 1 }),
  },
  paced: { title: '10 jobs a second', isQueue: true, run: pacedJobs },
  set: { title: 'Lone SET', run: loneSet },
  hset: { title: 'Lone HSET', run: loneHset },
  eval: { title: 'Lone EVAL', run: loneEval },
  consumer: { title: 'Lone XREADGROUP and XACK', run: loneConsumer },
  crowd: { title: 'HSETs of many connections', run: crowdOfHsets },
};

const flags = benchmark('queues', 'Measures BullMQ and lone Redis commands. Needs redis-server and PostgreSQL.')
  .option('--loads <names>', `the loads to run, of ${Object.keys(loads).join(', ')}`, names(Object.keys(loads)))
  .option('--single-leader', "give this checkout's cluster a single leader, and connect to that node")
  .option('--other <checkout>', 'a built checkout of Kvorum to measure beside this one', builtCheckout)
  .option('--concurrency <n>', 'of each worker of the concurrent load', positiveInteger, 100)
  .option('--jobs <n>', 'in a turn of the concurrent load', positiveInteger, 5000)
  .option('--serial-jobs <n>', 'in a turn of the serial load', positiveInteger, SERIAL_JOBS)
  .option('--backlog <n>', 'jobs that wait in the long queue of the concurrent load', positiveInteger, 100_000)
  .option('--partitions <n>', "of the cluster, instead of the servers' default", positiveInteger)
  .option('--turns <n>', 'of each side, after three to warm up', positiveInteger, 5)
  .addOption(slowSyncOption)
  .parse()
  .opts();

if (flags.slowSync) slowDownSyncs();
const chosen = (flags.loads ?? Object.keys(loads)).map((name) => loads[name]);
const { partitions } = flags;
const kvorum = await kvorumStore({ partitions, hasSingleLeader: flags.singleLeader });
const other = flags.other === undefined ? undefined : await kvorumStore({ partitions, checkout: flags.other });
const redis = await redisStore();
const postgres = chosen.some(({ isQueue }) => isQueue) ? await postgresStore() : undefined;
const stores = [kvorum, other, redis, postgres].filter((store) => store !== undefined);

const head = [
  'Added jobs/s',
  'Operations/s',
  'p50 ms',
  'CPU ms per operation',
  'Of the busiest main thread',
  'Node turns per operation',
];
const row = table(['Load', 'Store', ...head, 'Compared with', 'Speed ratio (quartiles)'], 2);
for (const load of chosen) {
  const sides = await sidesOf(load);
  const measure = async (side) => {
    const figures = await load.run(side);
    await untilQuiet(stores.flatMap(({ pids }) => pids));
    // A paced load has a fixed rate, so its speed is the inverse of its latency.
    return { ...figures, speed: figures.perSecond ?? 1 / figures.medianMs };
  };
  await alternate(sides, WARM_UP_TURNS, measure);
  const turns = await alternate(sides, flags.turns, measure);
  for (const [index, { title, base = '' }] of sides.entries()) {
    const { added, perSecond, medianMs, cpuMs, busiestMs, nodeTurns } = medians(turns[index]);
    const ofBase = turns[sides.findIndex((side) => side.title === base)];
    const ratio = ofBase ? showSpread(ratios(turns[index], ofBase, 'speed')) : '';
    row(load.title, title, added, perSecond, medianMs, cpuMs, busiestMs, nodeTurns, base, ratio);
  }
}
await Promise.all(stores.map(({ stop }) => stop()));

/** `base` is the title of the side with which a side is compared. */
async function sidesOf(load) {
  const sideOf = (title, store, base, name = 'short') => ({ title, store, base, name, clients: [store.clients[0]] });
  const peer = load.isQueue ? 'PostgreSQL' : 'Redis';
  const sides = [sideOf('Redis', redis)];
  if (load.isQueue) sides.push(sideOf('PostgreSQL', postgres));
  sides.push(sideOf('Kvorum', kvorum, peer));
  if (other !== undefined) sides.push(sideOf(path.basename(flags.other), other, 'Kvorum'));
  // A tag changes nothing in the default of one partition.
  const hasTags = load.isQueue && partitions > 1;
  if (hasTags) sides.push(sideOf('Kvorum, with a tag', kvorum, peer, '{q}'));
  if (load !== loads.concurrent) return sides;

  const spread = sideOf('With a tag, workers at three nodes', kvorum, hasTags ? 'Kvorum, with a tag' : 'Kvorum', '{r}');
  const long = sideOf(`No tag, ${flags.backlog} waiting`, kvorum, 'Kvorum', 'long');
  await addJobs(long, flags.backlog);
  return [...sides, { ...spread, clients: kvorum.clients }, long];
}
