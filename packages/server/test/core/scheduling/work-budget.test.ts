import type { Command } from '@kvorum/common';
import { defaultLimits, encodeCommands, groupOfKey, settingsWith } from '@kvorum/common';
import { ManualClock } from '@kvorum/testing';
import { expect, it, vi } from 'vitest';
import { MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import { grant, names, putAll, Rig, ttl } from '@kvorum/test-support/core/rig';
import { toGroup } from '@kvorum/test-support/core/secured-cluster';
import { b, put } from '@kvorum/test-support/core/values';
import { WorkBudget } from '../../../src/core/scheduling/work-budget.ts';
import { encodeBatch } from '../../../src/core/state/batch.ts';
import { KEY_WORK_BYTES } from '../../../src/core/state/state-machine.ts';

it('postponed groups apply in order after a pause, or at once if they fall too far behind', () => {
  const woken: number[] = [];
  const clock = new ManualClock();
  const budget = new WorkBudget(clock, defaultLimits, (group) => woken.push(group));
  const postpones = (...groups: number[]): boolean[] => groups.map((group) => budget.postpones(group, 1));
  expect(postpones(1)).toEqual([false]);
  budget.charge(1, 2);
  expect([...postpones(3, 2, 4), budget.postpones(4, 9)]).toEqual([true, true, true, false]);
  budget.endTurn();
  expect([postpones(3), woken]).toEqual([[true], []]);
  clock.advance(16);
  budget.charge(64 * KEY_WORK_BYTES, 0);
  expect(postpones(1, 2, 3)).toEqual([true, true, false]);
  budget.endTurn();
  clock.advance(16);
  for (let turn = 0; turn < 4; turn += 1) budget.endTurn();
  expect(woken).toEqual([3, 2, 1]);
});

it('a node pauses between batches of work only if it has had recent requests', () => {
  const clock = new ManualClock();
  const budget = new WorkBudget(clock, defaultLimits, () => undefined);
  const restsAfter = (ms) => {
    clock.advance(ms);
    budget.postpones(1, 1);
    budget.charge(1, 10);
    budget.endTurn();
    return budget.postpones(1, 1);
  };
  expect([restsAfter(0), restsAfter(200), restsAfter(100)]).toEqual([true, true, false]);
  budget.onRequest();
  expect(restsAfter(0)).toBe(true);
});

it('the cost of work begins high, follows the measurements, and forgets a pause of the process', () => {
  const budget = new WorkBudget(new ManualClock(), defaultLimits, () => undefined);
  const costAfter = (turns, durationMs) => {
    for (let turn = 0; turn < turns; turn += 1) budget.charge(64 * KEY_WORK_BYTES, durationMs);
    return Math.round(budget.costMs);
  };
  expect([costAfter(0, 0), costAfter(150, 1), costAfter(1, 60_000), costAfter(150, 1)]).toEqual([8, 1, 16, 1]);
});

it.each([
  { isIdle: false, entriesMax: 2 },
  { isIdle: true, entriesMax: 8 },
])(
  'a mass expiry in many groups takes a bounded part of each turn: %j',
  { tags: 'release' },
  ({ isIdle, entriesMax }) => {
    const [partitions, keysPerGroup, limit] = [8, 40, 10];
    const settings = settingsWith({ limits: { expiriesPerTurnMax: limit } });
    const cluster = MemoryCluster.form(3, { partitions, settings });
    cluster.run(3000);
    const { layout } = cluster;
    const tags = names(100).map((name) => `{${name}}`);
    for (let group = 1; group <= partitions; group += 1) {
      const tag = tags.find((each) => groupOfKey(layout, b(each)) === group);
      const command: Command = putAll(names(keysPerGroup, tag), ttl(2000));
      const opened = cluster.ask(1, toGroup({ type: 'open-session', group }));
      const session = opened?.type === 'session' ? opened.session : 0;
      const commands = encodeCommands([{ sequence: 1, command }]);
      cluster.send(1, toGroup({ type: 'execute', group, session, floor: 1, after: 0, commands }));
    }
    const expired = (): number =>
      [1, 2, 3].reduce(
        (sum, port) => sum + (cluster.server(port).metrics.value('expirations_total', { kind: 'key' }) ?? 0),
        0,
      );
    const perTurn: number[] = [];
    for (const { clock } of [1, 2, 3].map((port) => cluster.server(port))) {
      const { defer } = clock;
      vi.spyOn(clock, 'defer').mockImplementation((turn) =>
        defer(() => {
          const before = expired();
          turn();
          perTurn.push(expired() - before);
        }),
      );
    }
    // At first, a node expires 10 keys in 64 ms.
    for (let ms = 0; ms < 2000 + ((partitions * keysPerGroup) / limit) * 64; ms += 100) {
      if (!isIdle) cluster.send(1, toGroup({ type: 'open-session', group: 1 }));
      cluster.run(100);
    }
    expect(expired()).toBe(3 * partitions * keysPerGroup);
    expect(Math.max(...perTurn)).toBeLessThanOrEqual(entriesMax * limit);
  },
);

it('an entry expires leases, keys and idempotency results up to its limit', () => {
  const rig = new Rig();
  const once = (name: string): Command => ({
    type: 'idempotent',
    key: b(name),
    idempotency: { key: b(name.padEnd(16)), fingerprint: new Uint8Array(16) },
    command: put(name, 'v'),
  });
  rig.runAll([grant(1), grant(2), putAll(names(3), ttl(500)), ...names(5, 'once').map(once)]);
  const leftAfter = (elapsedMs: number): unknown => {
    const entry = encodeBatch({ elapsedMs, outageMs: 0, commands: [], expiredKeysMax: 3 });
    rig.state.apply(rig.state.applied.index, entry);
    return rig.state.machine.describe?.();
  };
  expect(leftAfter(3_600_000)).toMatchObject({ leases: 0, timers: 2, idempotencyKeys: 2 });
  expect(leftAfter(0)).toEqual({});
});
