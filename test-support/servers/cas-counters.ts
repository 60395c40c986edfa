/**
 * Counters that two clients each increment with get and cas. No acknowledged increment may be lost, and none applied
 * twice.
 */
import type { KvorumError } from '@kvorum/common';
import { expect } from 'vitest';
import { completeOr } from '../sample.ts';
import type { Cluster } from './cluster.ts';
import { until, WAIT_MS_MAX } from './deadline.ts';
import type { Workload } from './fault-run.ts';
import { Workers } from './workers.ts';

const THINK_MS = 20;
/** Of each counter. */
const INCREMENTS_PER_PHASE = completeOr(25, 5);

export function startCasCounters(cluster: Cluster): Workload {
  const counters = ['a', 'b', 'c', 'd'].map((name) => ({ key: `cas/${name}`, acknowledged: 0, unknown: 0 }));
  const workers = new Workers(cluster.bench);
  for (const [place, client] of [cluster.client(), cluster.client()].entries()) {
    for (const counter of counters) {
      workers.repeat(`${counter.key} ${place}`, THINK_MS, async () => {
        try {
          const found = await client.get(counter.key);
          const next = `${Number(found?.value ?? 0) + 1}`;
          if (await client.cas(counter.key, found?.version ?? 0, next)) counter.acknowledged += 1;
        } catch (error) {
          if ((error as KvorumError).outcome === 'unknown') counter.unknown += 1;
        }
      });
    }
  }
  return {
    async progress() {
      const goals = counters.map(({ acknowledged }) => acknowledged + INCREMENTS_PER_PHASE);
      await until('increments', WAIT_MS_MAX, () => counters.every((each, at) => each.acknowledged >= goals[at]));
    },
    async check() {
      await workers.stop();
      const reader = cluster.client();
      for (const { key, acknowledged, unknown } of counters) {
        const final = Number((await reader.get(key))?.value);
        expect(final, key).toBeGreaterThanOrEqual(acknowledged);
        expect(final, key).toBeLessThanOrEqual(acknowledged + unknown);
      }
    },
  };
}
