/**
 * Clients of the gateways of three real servers. A rate limiter on one key is exact, and histories that are recorded while each node is
 * killed and restarted pass the checkers. SAMPLE sets the number of rounds.
 */
import { Noise } from '@kvorum/testing';
import { RateLimiterRedis, RateLimiterRes } from 'rate-limiter-flexible';
import { beforeAll, expect, it } from 'vitest';
import { sampleOf, seedsUpTo } from '../../../../simulations/test/sample.ts';
import { sharedBench, testBench } from '../../../server/test/process/support/bench.ts';
import { until, WAIT_MS_MAX } from '../../../server/test/process/support/deadline.ts';
import { print } from '../../../server/test/process/support/print.ts';
import { keyInGroup, keyOfEachGroup } from '../../../server/test/process/support/test-client.ts';
import { Workers } from '../../../server/test/process/support/workers.ts';
import { formRedisCluster } from '../support/redis-cluster.ts';
import type { Keys } from './support/appends.ts';
import { Appends } from './support/appends.ts';
import type { Answer, Send } from './support/caller.ts';
import { Caller } from './support/caller.ts';
import { Flags } from './support/flags.ts';
import { ioredisAt, TTL_S } from './support/library.ts';
import { PagedAppends } from './support/paged-appends.ts';
import { Pops } from './support/pops.ts';
import { Registers } from './support/registers.ts';

const PLACES = [0, 1, 2];
const PARTITIONS = 4;
const ROUNDS = 8;

const CONNECTIONS_PER_GATEWAY = 32;
const CALLS_PER_ROUND = 4000;
/** Without the queues for hot keys it would be about 15. */
const COMMITS_PER_CALL_MAX = 0.5;

const WORKERS_PER_KIND = 2;
const THINK_MS = 20;
/** Of each kind of operation, between two faults. */
const SUCCESSES_PER_PHASE = 4;

const { chosen: rounds, meta } = sampleOf('rounds', seedsUpTo(ROUNDS), { quick: ROUNDS, change: ROUNDS });

const shared = sharedBench();
let servers: Awaited<ReturnType<typeof formRedisCluster>>;

beforeAll(async () => {
  servers = await formRedisCluster(shared, PLACES.length, { partitions: PARTITIONS });
}, 2 * WAIT_MS_MAX);

/** Including those that met a conflict. */
async function commitsAt(place: number): Promise<number> {
  const text = await (await servers.cluster.server(place).http('/metrics')).text();
  const counts = [...text.matchAll(/^kvorum_redis_commits_total\{.*\} (\d+)$/gm)];
  expect(counts).toHaveLength(2);
  return counts.reduce((sum, [, count]) => sum + Number(count), 0);
}

it(
  'limits exactly, and with few commits, through three gateways',
  { meta, timeout: 120_000 * rounds.length },
  async () => {
    const bench = testBench();
    const calls = CALLS_PER_ROUND * rounds.length;
    const points = calls / 2;
    const [allowed, refused, failures]: [number[], number[], string[]] = [[], [], []];
    // Each connection makes one call, and then they compete for the rest.
    let left = calls - PLACES.length * CONNECTIONS_PER_GATEWAY;

    const drive = async (place: number) => {
      const before = await commitsAt(place);
      const tookMs: number[] = [];
      const connection = async (): Promise<void> => {
        const storeClient = ioredisAt({ bench, port: servers.ports[place] as number });
        const limiter = new RateLimiterRedis({ storeClient, points, duration: TTL_S });
        do {
          const startMs = performance.now();
          await limiter.consume('hot').then(
            ({ consumedPoints }) => allowed.push(consumedPoints),
            (cause: unknown) =>
              cause instanceof RateLimiterRes ? refused.push(cause.consumedPoints) : failures.push(String(cause)),
          );
          tookMs.push(performance.now() - startMs);
        } while (left-- > 0);
      };
      await Promise.all(Array.from({ length: CONNECTIONS_PER_GATEWAY }, connection));
      const commits = (await commitsAt(place)) - before;
      const longestMs = Math.round(tookMs.reduce((a, b) => Math.max(a, b)));
      print(
        `gateway ${place}: ${tookMs.length} calls, ${(commits / tookMs.length).toFixed(3)} commits per call, longest ${longestMs} ms`,
      );
      return commits;
    };
    const commits = (await Promise.all(PLACES.map(drive))).reduce((a, b) => a + b);

    expect(failures).toEqual([]);
    const ascending = (a: number, b: number): number => a - b;
    expect(allowed.sort(ascending)).toEqual(seedsUpTo(points));
    expect(refused.sort(ascending)).toEqual(seedsUpTo(calls).slice(points));
    expect(commits / calls).toBeLessThan(COMMITS_PER_CALL_MAX);
  },
);

it.each(rounds)('records correct histories under kills, round %i', { meta, timeout: 300_000 }, async (round) => {
  const { cluster, ports, start } = servers;
  const bench = testBench();
  const noise = new Noise(round);
  const layout = await cluster.node(0).layout();
  const keysOf = (name: string): string[] => keyOfEachGroup(layout, `${round}/${name}`);
  const [plain, counters] = [keysOf('plain').slice(0, 2), keysOf('counter').slice(2)];
  const lists = ['a', 'b', 'c', 'd', 'e', 'f'].flatMap(keysOf);
  const oneOf = (keys: readonly string[]): string => keys[noise.below(keys.length)] as string;
  const [pagedLists, pagedSets] = [keysOf('paged list'), keysOf('paged set')];
  const collections = [...pagedLists, ...pagedSets];
  const threeOf = (keys: readonly string[]): Keys => {
    const left = [...keys];
    const take = (): string => left.splice(noise.below(left.length), 1)[0] as string;
    return [take(), take(), take()];
  };

  const [registers, appends] = [new Registers(), new Appends()];
  const paged = new PagedAppends(appends);
  const reader = new Caller(bench, ports, 0);
  await paged.fill((await reader.next()).send, pagedLists, pagedSets);
  const pops = new Pops(keyInGroup(layout, 1, `${round}/queue`), keyInGroup(layout, PARTITIONS, `${round}/moved`));
  const flags = new Flags((generation) => [
    keyInGroup(layout, 1, `${round}/data/${generation}`),
    keyInGroup(layout, PARTITIONS, `${round}/flag/${generation}`),
  ]);
  const kinds: Record<string, (send: Send) => Promise<Answer>> = {
    get: (send) => registers.get(send, oneOf([...plain, ...counters])),
    set: (send) => registers.set(send, oneOf(plain)),
    incr: (send) => registers.increment(send, oneOf(counters)),
    mget: (send) => appends.mget(send, threeOf(lists)),
    multi: (send) => appends.multi(send, threeOf(lists)),
    watch: (send) => appends.watch(send, threeOf(lists)),
    script: (send) => appends.script(send, threeOf(lists)),
    pipeline: (send) => appends.pipeline(send, threeOf(lists)),
    'paged read': (send) => paged.read(send, threeOf(collections)),
    'paged multi': (send) => paged.multi(send, threeOf(pagedLists)),
    'paged script': (send) => paged.script(send, threeOf(collections)),
    push: (send) => pops.push(send),
    'blocking pop': (send) => pops.pop(send),
    'blocking move': (send) => pops.move(send),
    'read flag': (send) => flags.read(send),
    'write flag': (send) => flags.write(send),
  };

  const outcomes = { committed: 0, 'not-applied': 0, unknown: 0 };
  const unproven = new Set(Object.keys(kinds).flatMap((kind) => PLACES.map((place) => `${kind} at ${place}`)));
  const callers = Object.entries(kinds).flatMap(([kind, operation], index) =>
    seedsUpTo(kind === 'write flag' || kind.startsWith('paged') ? 1 : WORKERS_PER_KIND).map((worker) => {
      return { kind, operation, worker, caller: new Caller(bench, ports, index + worker) };
    }),
  );
  const successes = new Map<string, number>();
  const longest = { kind: '', ms: 0 };
  const workers = new Workers(bench);
  for (const { kind, operation, worker, caller } of callers) {
    workers.repeat(`${kind} ${worker}`, THINK_MS, async () => {
      const { place, send } = await caller.next();
      const startMs = performance.now();
      const { outcome } = await operation(send);
      const ms = Math.round(performance.now() - startMs);
      if (ms > longest.ms) Object.assign(longest, { kind, ms });
      outcomes[outcome] += 1;
      if (outcome !== 'committed') return;
      unproven.delete(`${kind} at ${place}`);
      successes.set(kind, (successes.get(kind) ?? 0) + 1);
    });
  }
  /** Ends early with the error of a worker. */
  const untilNone = async (late: () => string[]): Promise<void> => {
    await until('progress', WAIT_MS_MAX, async () => {
      if (
        await workers.progress(0).then(
          () => true,
          () => false,
        )
      )
        expect(late()).toEqual([]);
      return true;
    });
    await workers.progress(0);
  };
  const progress = (): Promise<void> => {
    successes.clear();
    return untilNone(() => Object.keys(kinds).filter((kind) => (successes.get(kind) ?? 0) < SUCCESSES_PER_PHASE));
  };

  await progress();
  for (const place of PLACES) {
    await cluster.node(place).kill();
    await progress();
    start(place);
    await cluster.healthy();
    await progress();
  }
  await untilNone(() => [...unproven]);
  await workers.stop();

  const readBack = async (read: (send: Send) => Promise<Answer>): Promise<Answer> =>
    until('final read', WAIT_MS_MAX, async () => {
      const answer = await read((await reader.next()).send);
      return answer.outcome === 'committed' && answer;
    });
  for (const key of [...plain, ...counters]) await readBack((send) => registers.get(send, key));
  const strings = await readBack((send) => appends.mget(send, lists));
  const values = [...strings.values, ...(await readBack((send) => paged.read(send, collections))).values];
  const left = await readBack((send) => pops.readBack(send));

  const counts = Object.entries(outcomes).map(([outcome, count]) => `${count} ${outcome}`);
  print(`round ${round}: ${counts.join(', ')}; longest: ${longest.kind}, ${longest.ms} ms`);
  expect(registers.complaints()).toEqual([]);
  expect(appends.complaints(new Map([...lists, ...collections].map((key, at) => [key, values[at] ?? ''])))).toEqual([]);
  expect(flags.complaints()).toEqual([]);
  expect(pops.complaints(left)).toEqual([]);
});
