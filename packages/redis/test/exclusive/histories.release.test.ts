/**
 * Clients of the gateways of three real servers. A rate limiter on one key is exact, and histories that are recorded
 * while the nodes are killed, in turn and then all at once, pass the checkers, with either setting of the leaders.
 */
import { RateLimiterRedis, RateLimiterRes } from 'rate-limiter-flexible';
import { beforeAll, expect, it } from 'vitest';
import { startHistories } from '@kvorum/test-support/redis/histories';
import { ioredisAt, TTL_S } from '@kvorum/test-support/redis/library';
import { formRedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import { completeOr, seedsUpTo } from '@kvorum/test-support/sample';
import { sharedBench, testBench } from '@kvorum/test-support/servers/bench';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { FaultRun } from '@kvorum/test-support/servers/fault-run';
import { allKilled, killed } from '@kvorum/test-support/servers/faults';
import { print } from '@kvorum/test-support/servers/print';
import { startConsumerGroup } from './consumer-group.ts';

const PLACES = [0, 1, 2];
const PARTITIONS = 4;
const ROUNDS = completeOr(8, 1);

const CONNECTIONS_PER_GATEWAY = 32;
const CALLS_PER_ROUND = 4000;
/** Without the queues for hot keys it would be about 15. */
const COMMITS_PER_CALL_MAX = 0.5;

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

it('a rate limiter on three gateways is exact and shares commits', { timeout: 120_000 * ROUNDS }, async () => {
  const bench = testBench();
  const calls = CALLS_PER_ROUND * ROUNDS;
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
});

const rounds = completeOr(seedsUpTo(2 * ROUNDS), [1, 2]).map((round) => ({
  round,
  mode: round % 2 === 1 ? 'even' : 'single',
}));

it.each(rounds)(
  'records correct histories under kills, $mode, round $round',
  { timeout: 300_000 },
  async ({ round, mode }) => {
    const { cluster, ports } = servers;
    const admin = await cluster.connect();
    await admin.cluster.change({ type: 'leaders', mode });
    await admin.close();
    await until(`${mode} leaders`, WAIT_MS_MAX, async () => {
      const leaders = await Promise.all(seedsUpTo(PARTITIONS).map((group) => cluster.leaderOf(group)));
      return (new Set(leaders).size === 1) === (mode === 'single');
    });
    const bench = testBench();
    const run = new FaultRun(servers, [
      await startHistories(bench, servers, round),
      await startConsumerGroup(bench, ports, `${round}/jobs`),
    ]);
    await run.progress();
    for (const place of PLACES) await run.endure(killed(cluster, place));
    await run.endure(allKilled(cluster), []);
    await run.check();
  },
);
