import type { Layout } from '@kvorum/common';
import { MetricsRegistry } from '@kvorum/common';
import { expect, test } from 'vitest';
import { refusal } from '../src/core/messages/replies.ts';
import { RequestMetrics } from '../src/core/requests/request-metrics.ts';
import { NodeActivity } from '../src/wiring/node-activity.ts';

function rig({ isSaturated = false } = {}) {
  const time = { nowMs: 0 };
  const metrics = new MetricsRegistry();
  const clock = { wallMs: () => 5000, monotonicMs: () => time.nowMs };
  const watched = { disk: { diskFreeBytes: 1, diskTotalBytes: 2 }, isSaturated: () => isSaturated };
  return { time, metrics, activity: new NodeActivity(clock, metrics, watched, 3) };
}

function layoutOf(members: number[], configuration: number): Layout {
  const groups = [{ id: 0, members, configuration, protocol: 'sequence-paxos' }];
  return { clusterId: 'c', epoch: 1, routing: 'tag', nodes: [], groups };
}

test('the status reports a saturated main thread', () => {
  expect(rig({ isSaturated: true }).activity.status().saturated).toBe(true);
  expect(rig().activity.status()).not.toHaveProperty('saturated');
});

test('the vitals count reads, writes and fsyncs by latency', () => {
  const { metrics, activity } = rig();
  metrics.histogram('request_duration_seconds', { operation: 'get' }).observe(0.0002, 3);
  metrics.histogram('request_duration_seconds', { operation: 'scan' }).observe(0.0009);
  metrics.histogram('request_duration_seconds', { operation: 'put' }).observe(0.0004, 2);
  metrics.histogram('request_duration_seconds', { operation: 'add' }).observe(0.0004);
  metrics.histogram('request_duration_seconds', { operation: 'open-session' }).observe(0.0004);
  metrics.histogram('log_sync_duration_seconds').observe(60);
  expect(activity.status()['vitals']).toEqual({
    startedAtMs: 5000,
    diskFreeBytes: 1,
    diskTotalBytes: 2,
    residentBytes: expect.any(Number) as number,
    memoryBudgetBytes: 3,
    failures: 0,
    reads: [3, 0, 1],
    writes: [0, 3],
    fsyncs: [...Array<number>(17).fill(0), 1],
  });
});

test('the vitals count failed requests separately from reads', () => {
  const { metrics, activity } = rig();
  const requests = new RequestMetrics(metrics);
  const get = { type: 'read', group: 1, query: { type: 'get', key: Uint8Array.of(1) } } as const;
  requests.note(get, { type: 'value', found: undefined, served: { node: 1, ballot: 1, revision: 1 } }, 0.4);
  for (const code of ['unavailable', 'outcome-unknown', 'busy'] as const)
    for (const tookMs of [0.4, 60_000]) requests.note(get, refusal(code, 'no quorum'), tookMs);
  expect(activity.status()['vitals']).toMatchObject({ reads: [0, 1], failures: 6 });
  expect(metrics.buckets('request_duration_seconds', { operation: 'get' }).at(-1)).toBe(7);
});

test('a change of members is a move, and a change of their order is not', () => {
  const { time, activity } = rig();
  activity.onLayout(layoutOf([1, 2, 3], 0), layoutOf([2, 1, 3], 0));
  activity.onLayout(layoutOf([2, 1, 3], 0), layoutOf([2, 1, 4], 1));
  time.nowMs = 70;
  expect(activity.status()['events']).toEqual([
    { type: 'move', id: '0-1', group: 0, from: [2, 1, 3], to: [2, 1, 4], ageMs: 70 },
  ]);
});

test('only the latest events are kept', () => {
  const { activity } = rig();
  for (let ballot = 1; ballot <= 100; ballot += 1) activity.onElected(1, ballot, 'it had no leader');
  const events = activity.status()['events'] as unknown[];
  expect(events).toHaveLength(32);
  expect(events.at(-1)).toMatchObject({ type: 'election', group: 1, ballot: 100, reason: 'it had no leader' });
});
