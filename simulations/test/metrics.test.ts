/** A node's metrics go through one port, so a simulation can read them. */
import type { MetricName } from '@kvorum/common';
import { encodeUtf8, groupOfKey, settingsWith } from '@kvorum/common';
import { expect, it } from 'vitest';
import { World } from '../src/world/world.ts';

/** The sum of the family's series with these labels, over all running nodes except `without`. */
function sumOf(world: World, name: MetricName, labels = '', without?: number): number {
  let sum = 0;
  for (const process of world.up) {
    if (process === without) continue;
    const family = world
      .metrics(process)
      .families()
      .find((each) => each.name === name);
    for (const series of family?.series ?? []) {
      if (!series.labels.includes(labels)) continue;
      sum += series.histogram?.count ?? series.value;
    }
  }
  return sum;
}

it('metrics count requests, leaders, suspicions and checkpoints', () => {
  const world = new World({ seed: 1, nodes: 3, partitions: 2, replication: 3 });
  world.startAll();
  expect(world.runUntil(() => world.processes.every((p) => world.node(p)?.healthy === true), 3000)).toBe(true);
  const { core } = world.client();
  const perform = (operation: Parameters<typeof core.submit>[0]): void => {
    let done = false;
    core.submit(operation, 5000, () => (done = true));
    expect(world.runUntil(() => done, 6000)).toBe(true);
  };
  const key = encodeUtf8('k');
  perform({ type: 'put', key, value: key });
  perform({ type: 'get', key });
  perform({ type: 'get', key: encodeUtf8('absent') });
  perform({ type: 'add', key, delta: 1n });
  perform({ type: 'cas', key, expected: undefined, next: key });
  world.runFor(1500);
  const count = (operation: string, outcome: string): number =>
    sumOf(world, 'requests_total', `operation="${operation}",outcome="${outcome}"`);
  expect(count('put', 'ok')).toBe(1);
  expect([count('get', 'ok'), count('get', 'not_found')]).toEqual([1, 1]);
  expect(count('add', 'refused')).toBe(1);
  expect(count('cas', 'mismatch')).toBe(1);
  expect(sumOf(world, 'request_duration_seconds', 'operation="get"')).toBeGreaterThanOrEqual(2);
  expect(sumOf(world, 'group_leader')).toBe(3);
  expect(sumOf(world, 'group_has_leader')).toBe(9);
  expect(sumOf(world, 'sessions')).toBeGreaterThanOrEqual(3);
  expect(sumOf(world, 'checkpoint_duration_seconds')).toBeGreaterThan(0);
  for (const stage of ['queue', 'sync', 'replicate']) {
    expect(sumOf(world, 'stage_duration_seconds', `stage="${stage}"`)).toBeGreaterThan(0);
  }
  expect(sumOf(world, 'peer_suspected')).toBe(0);
  const leader = world.up.find((process) => world.node(process)?.group(1)?.serves === true) ?? 0;
  const atSurvivors = (name: MetricName): number => sumOf(world, name, '', leader);
  const [suspicions, changes] = [atSurvivors('suspicions_total'), atSurvivors('leader_changes_total')];
  const silentLeaders = (): number => sumOf(world, 'elections_started_total', 'cause="silent"', leader);
  expect(sumOf(world, 'elections_started_total', 'cause="no-leader"')).toBeGreaterThan(0);
  const elections = silentLeaders();
  world.crash(leader);
  world.runFor(1000);
  expect(atSurvivors('suspicions_total') - suspicions).toBe(2);
  expect(atSurvivors('peer_suspected')).toBe(2);
  expect(atSurvivors('leader_changes_total')).toBeGreaterThan(changes);
  expect(silentLeaders()).toBeGreaterThan(elections);
});

it('beyond measuredGroupsMax, the busiest group gets its own series and the rest share "other"', () => {
  const settings = settingsWith({ limits: { measuredGroupsMax: 4 } });
  const world = new World({ seed: 1, nodes: 1, partitions: 8, replication: 1, settings });
  world.startAll();
  expect(world.runUntil(() => world.node(0)?.healthy === true, 3000)).toBe(true);
  const { core } = world.client();
  const labelsOf = (name: MetricName): string[] => {
    const series = world
      .metrics(0)
      .families()
      .find((family) => family.name === name)?.series;
    return (series ?? []).map(({ labels }) => labels).sort();
  };
  const put = (key: string, times: number): string => {
    for (let n = 0; n < times; n += 1) {
      let done = false;
      core.submit({ type: 'put', key: encodeUtf8(key), value: encodeUtf8(`${n}`) }, 5000, () => (done = true));
      expect(world.runUntil(() => done, 6000)).toBe(true);
    }
    const group = core.layout === undefined ? 0 : groupOfKey(core.layout, encodeUtf8(key));
    return `group="${group}"`;
  };
  const asked = (): number => sumOf(world, 'group_operations_total');
  const before = asked();
  const first = put('a', 10);
  expect(labelsOf('group_operations_total')).toEqual([first, 'group="other"']);
  expect(labelsOf('group_has_leader')).toEqual([first, 'group="other"']);
  const afterFirst = asked();
  expect(afterFirst - before).toBeGreaterThanOrEqual(10);
  const second = put('b', 100);
  expect(second).not.toBe(first);
  expect(labelsOf('group_operations_total')).toEqual([second, 'group="other"']);
  expect(sumOf(world, 'group_has_leader', 'other')).toBe(1);
});
