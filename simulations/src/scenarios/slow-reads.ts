/** The data does not fit in memory. Only clients of uncached keys may wait for the disk. */
import type { ClientCore, Operation } from '@kvorum/client/core';
import { encodeUtf8, KvorumError, marked } from '@kvorum/common';
import type { Run, Scenario } from '../run/run.ts';
import type { ReadFault } from '../world/slow-reads.ts';
import { BURST_OPERATIONS } from './chaos.ts';

const COLD_KEYS = Array.from({ length: 300 }, (_, place) => encodeUtf8(`cold-${place}`));
const HOT_KEY = encodeUtf8('hot');
/**
 * The cache holds more than one flush writes. Otherwise a flush evicts what a write has prefetched, and the log waits
 * for a load.
 */
const SLOW: ReadFault = { loadUs: [80_000, 120_000], cachedRecordsMax: 120, heldRecordsMax: Infinity };
const HANGING: ReadFault = { ...SLOW, loadUs: [60_000_000, 60_000_000], cachedRecordsMax: 0 };
/** The bound on an operation on a cached key, which is less than any disk read takes. */
const BYSTANDER_MS_MAX = 50;
const TIMEOUT_MS = 5000;
const FLUSH_MS = 1000;
const COLD_CLIENTS = 4;

export const slowReads: Scenario = {
  name: 'slow-reads',
  summary:
    'disk reads take 100 ms; cached keys stay fast and the leader is stable; when a read hangs, a new leader is elected',
  nodes: 3,
  partitions: 1,
  seconds: 2,
  turnUsMax: 500,
  unsuited: ({ traits }) => (traits.order === 'log' ? undefined : 'it has no applied state'),
  run(run) {
    const { world, nemesis } = run;
    run.form();
    run.awaitLeadersAtHome();
    const bystander = world.client().core;
    for (const key of [HOT_KEY, ...COLD_KEYS]) timeOf(run, bystander, { type: 'put', key, value: encodeUtf8('0') });
    world.runFor(FLUSH_MS);
    const leader = run.leaderOf(1);
    const termOf = (): number | undefined => world.node(leader)?.group(1)?.term.number;
    const term = termOf();

    nemesis.slowReads(world.processes, SLOW);
    run.startLoad({ pauseMs: [0, 400] });
    const stop = startColdClients(run);
    timeOf(run, bystander, { type: 'get', key: HOT_KEY });
    for (const endMs = world.nowMs + run.durationMs; world.nowMs < endMs; world.runFor(20)) {
      const getMs = timeOf(run, bystander, { type: 'get', key: HOT_KEY });
      const putMs = timeOf(run, bystander, { type: 'put', key: HOT_KEY, value: HOT_KEY });
      const tookMs = Math.max(getMs, putMs);
      run.longest('latency of a bystander ms', tookMs);
      run.require(tookMs <= BYSTANDER_MS_MAX, `beside cold reads an operation on a cached key took ${tookMs} ms`);
    }
    run.expect(marked('cold-read') > 0, 'no read was cold');
    run.expect(run.leaderOf(1) === leader && termOf() === term, 'slow reads caused an election');

    nemesis.slowReads([leader], HANGING);
    const isLedByAnother = (): boolean =>
      world.up.some((process) => process !== leader && world.node(process)?.group(1)?.serves === true);
    run.expect(world.runUntil(isLedByAnother, TIMEOUT_MS), 'the node with the hanging read still leads');
    world.runFor(run.durationMs);
    run.expect(marked('follower-waits-for-reads') > 0, 'the follower with the hanging read took every entry');
    stop();

    run.heal();
    run.load.burst(BURST_OPERATIONS);
    run.finish({ okShareMin: 0.3 });
  },
};

/** Starts clients that each get or increment one random key after another. Returns a function that stops them. */
function startColdClients(run: Run): () => void {
  const { world, random } = run;
  let isStopped = false;
  for (let count = 0; count < COLD_CLIENTS; count += 1) {
    const { core } = world.client();
    const next = (): void => {
      const key = random.pick(COLD_KEYS);
      const operation: Operation = count % 2 === 0 ? { type: 'get', key } : { type: 'add', key, delta: 1n };
      if (isStopped) return;
      const startMs = world.nowMs;
      core.submit(operation, TIMEOUT_MS, (outcome) => {
        run.longest(`latency of a cold ${operation.type} ms`, world.nowMs - startMs);
        run.expect(!(outcome instanceof KvorumError), `a cold ${operation.type} was not served`);
        world.schedule.after(20_000, next);
      });
    };
    next();
  }
  return () => (isStopped = true);
}

function timeOf(run: Run, core: ClientCore, operation: Operation): number {
  const startMs = run.world.nowMs;
  let isServed = false;
  core.submit(operation, TIMEOUT_MS, (outcome) => (isServed = !(outcome instanceof KvorumError)));
  run.requireWithin(TIMEOUT_MS, () => isServed, 'a caller was not served');
  return run.world.nowMs - startMs;
}
