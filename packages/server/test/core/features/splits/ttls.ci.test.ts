/** TTLs across a split whose children get their first leaders late. */
import { names, putWith, ttl } from '@kvorum/test-support/core/rig';
import { b } from '@kvorum/test-support/core/values';
import { expect, it } from 'vitest';
import type { Shape } from './splitting-cluster.ts';
import { SplittingCluster } from './splitting-cluster.ts';

const HOUR_MS = 3_600_000;
const TTL_MS = 100 * HOUR_MS;
const TIMED_KEYS = names(16).map((name) => `timed-${name}`);
/** The delays of the entries that tell a member the time. */
const LATE_MS_MAX = 200;

class TimedCluster extends SplittingCluster {
  readonly #fromMs: number;
  readonly #writtenMs = new Map<string, number>();

  constructor(shape?: Shape) {
    super(shape);
    this.#fromMs = this.nodes.clock.monotonicMs();
    for (const key of TIMED_KEYS) {
      this.write(putWith(key, ttl(TTL_MS)));
      this.#writtenMs.set(key, this.nodes.clock.monotonicMs());
    }
  }

  /** Kills the follower as soon as the leader of group 1 has applied the cut. Only that leader has children then. */
  splitAndKill(count: number, follower: number): void {
    const leader = this.leaderOf(1);
    const splits = this.splits + 1;
    this.beginSplit(count);
    this.nodes.until(() => this.replica(leader, 1).applied.splits === splits);
    this.nodes.kill(follower);
  }

  /** Every partition has counted the true time: never more, and hardly less. */
  expectTrueTtls(): void {
    expect(new Set(TIMED_KEYS.map((key) => this.groupOf(key))).size).toBe(this.nodes.layout.groups.length - 1);
    for (const key of TIMED_KEYS) {
      const read = { type: 'read', group: this.groupOf(key), splits: this.splits, query: { type: 'ttl', key: b(key) } };
      let reply;
      let askedMs;
      this.nodes.until(() => {
        this.leaderOf(read.group);
        askedMs = this.nodes.clock.monotonicMs();
        reply = this.send(read)();
        return reply.type === 'ttl';
      });
      const countedMs = TTL_MS - reply.found.expiresInMs;
      expect(countedMs, key).toBeLessThanOrEqual(this.nodes.clock.monotonicMs() - this.#fromMs);
      expect(countedMs, key).toBeGreaterThanOrEqual(askedMs - this.#writtenMs.get(key) - LATE_MS_MAX);
    }
  }
}

/** `late` is down during a split, and `second` dies at the cut. */
function interruptedSplit(shape?: Shape) {
  const cluster = new TimedCluster(shape);
  const late = cluster.bystanderOf(1);
  cluster.nodes.kill(late);
  if (shape?.hasShortLogs) cluster.outrunLogs();
  const leader = cluster.leaderOf(1);
  const second = cluster.running.find((node) => node !== leader);
  cluster.splitAndKill(2, second);
  cluster.nodes.run(4000);
  return { cluster, leader, late };
}

it.each([
  ['makes its cut late', false],
  ['fetches the children as replica snapshots', true],
])('a member that %s counts the time since the cut', (_what, hasShortLogs) => {
  const { cluster, late } = interruptedSplit({ hasShortLogs });
  cluster.nodes.suspend(HOUR_MS);
  cluster.nodes.start(late);
  cluster.expectTrueTtls();
  expect(cluster.nodes.server(late).log.includes('requests a snapshot')).toBe(hasShortLogs);
});

it('a late member whose clock is ahead shortens no TTL', () => {
  const { cluster, late } = interruptedSplit();
  cluster.nodes.moveWallClock(late, HOUR_MS);
  cluster.nodes.start(late);
  cluster.expectTrueTtls();
});

it.each([false, true])('a member that has missed two splits counts the time (short logs: %s)', (hasShortLogs) => {
  const cluster = new TimedCluster({ hasShortLogs });
  cluster.nodes.kill(3);
  cluster.split(2);
  cluster.split(4);
  if (hasShortLogs) cluster.outrunLogs();
  cluster.nodes.kill(1, 2);
  cluster.nodes.suspend(HOUR_MS);
  for (const node of [1, 3]) cluster.nodes.start(node);
  cluster.expectTrueTtls();
});

it.each([
  ['applied', (replica) => replica.applied.splits === 1],
  ['stored', (replica) => replica.applied.splits === 1 && !replica.applied.hasUnflushed],
])('a lone node that stops when it has %s the cut counts its downtime', (_when, isTime) => {
  const cluster = new TimedCluster({ nodes: 1 });
  const { commits } = cluster.nodes.server(1).stateStorage;
  cluster.beginSplit(2);
  commits.later = undefined;
  while (!isTime(cluster.replica(1, 1))) {
    cluster.nodes.run(10);
    if (commits.waiting.length > 0 && !isTime(cluster.replica(1, 1))) commits.finish();
  }
  cluster.nodes.kill(1);
  cluster.nodes.suspend(HOUR_MS);
  cluster.nodes.start(1);
  cluster.expectTrueTtls();
});
