import type { Layout, NodeId } from '@kvorum/common';
import { computeLayout, MetricsRegistry } from '@kvorum/common';
import { ListLogger } from '@kvorum/testing';
import { fixed } from '@kvorum/test-support/core/arbitraries';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { runsOf } from '@kvorum/test-support/sample';
import { ChangeLog } from '../../../src/core/cluster/changes/change-log.ts';
import { hasStarted } from '../../../src/core/layout/moves.ts';
import type { Spare } from '../../../src/core/layout/roster.ts';
import { changed, establish, idsOf, settle, step, withMembers } from '../cluster/changes/layouts.ts';

const spareOn = (host: string, number: number): Spare => ({ instance: `i${number}`, address: { host, port: number } });

/** Has one node for each letter, which names its host. */
function cluster(hosts: string, replication = 3, zoneOf?: (host: string) => string): Layout {
  const nodes = [...hosts].map((host, index) => ({ id: index + 1, ...spareOn(host, index + 1), zone: zoneOf?.(host) }));
  return { ...computeLayout('c', nodes, { partitions: 12, replication }), clusterVersion: 3 };
}

const hostsOf = ({ nodes }: Layout, members: readonly NodeId[]): string[] =>
  nodes.filter(({ id }) => members.includes(id)).map(({ address }) => address.host);

/** The distinct combinations of hosts that groups have. */
const spreadOf = (layout: Layout): string[] =>
  [...new Set(layout.groups.map(({ members }) => hostsOf(layout, members).sort().join('')))].sort();

describe('placement', () => {
  it.each([
    ['aabbcc', 3, ['abc']],
    ['cabbac', 3, ['abc']],
    ['abcccc', 3, ['abc']],
    ['aaabbb', 3, ['aab', 'abb']],
    ['aaaabbc', 5, ['aabbc']],
  ])('spreads a new cluster on the hosts %s with %i replicas', (hosts, replication, spread) => {
    expect(spreadOf(cluster(hosts, replication))).toEqual(spread);
  });

  it('keeps the spread when each host gains a node', () => {
    const spares = [spareOn('a', 4), spareOn('b', 5), spareOn('c', 6)];
    expect(spreadOf(settle(changed(cluster('abc'), { type: 'add', spares })))).toEqual(['abc']);
  });

  it.each([[[]], [[3]]])('spreads a layout that ignored hosts at a rebalance, with the nodes %j down', (down) => {
    const old = withMembers(cluster('aabbcc'), [1, 2, 3], [1, 2, 3], [4, 5, 6]);
    expect(spreadOf(settle(changed(old, { type: 'rebalance' }, { down }), { down }))).toEqual(['abc']);
  });
});

describe('healing', () => {
  it.each([
    ['aabbcc', [6], ['abc']],
    ['aabbccdd', [7, 8], ['abc']],
    ['aaaa', [4], ['aaa']],
  ])('uses the remaining members of %s when %j are dead', (hosts, dead, spread) => {
    const healed = settle(cluster(hosts), { dead });
    expect([spreadOf(healed), healed.nodes.length]).toEqual([spread, hosts.length - dead.length]);
  });

  it.each([
    ['leave a group on fewer hosts', cluster('aabbcc'), [5, 6]],
    ['do so in hosts that are zones', cluster('aabbcc', 3, (host) => host), [5, 6]],
    ['give a host three of five replicas', cluster('aaabbc', 5), [5]],
  ])('waits if it would %s', (_, layout, dead) => {
    expect(step(layout, { dead })).toBe(layout);
  });

  it("pauses when the other node of the dead node's host goes down, and resumes when it returns", () => {
    const waiting = settle(step(cluster('aabbcc'), { dead: [5] }), { dead: [5], down: [6] });
    expect(spreadOf(waiting)).toEqual(['abc']);
    const healed = settle(waiting, { dead: [5] });
    expect([spreadOf(healed), idsOf(healed)]).toEqual([['abc'], [1, 2, 3, 4, 6]]);
  });

  it('prefers a spare on a host that the groups lack', () => {
    const spares = [spareOn('a', 8), spareOn('d', 9)];
    expect(spreadOf(settle(cluster('abc'), { dead: [3], spares }))).toEqual(['abd']);
  });

  it.each([
    ['abc', cluster('abc'), [3]],
    ['aabbcc', cluster('aabbcc'), [5, 6]],
    ['aabcd with five replicas', cluster('aabcd', 5), [5]],
  ])('waits for another host if a spare would give its host a majority of %s', (_, layout, dead) => {
    const spares = [spareOn('a', 8)];
    expect(step(layout, { dead, spares })).toBe(layout);
    const healed = settle(layout, { dead, spares: [...spares, spareOn('e', 9)] });
    expect(spreadOf(healed)).toEqual(spreadOf(layout).map((hosts) => `${hosts.slice(0, -1)}e`));
  });

  it("passes over a spare of the dead node's zone that would give its host a majority", () => {
    const layout = cluster('abc', 3, () => 'x');
    const spares = [{ ...spareOn('a', 8), zone: 'x' }, spareOn('d', 9)];
    expect(spreadOf(settle(layout, { dead: [3], spares }))).toEqual(['abd']);
  });

  it.each([
    ['aaa', 'a', 'aaa'],
    ['abc', 'c', 'abc'],
    ['aba', 'b', 'abb'],
  ])('heals the hosts %s with a spare on %s', (hosts, host, spread) => {
    expect(spreadOf(settle(cluster(hosts), { dead: [3], spares: [spareOn(host, 9)] }))).toEqual([spread]);
  });

  it('lets a spare share a host below a majority, and restores the spread when the lost host returns', () => {
    const healed = settle(cluster('abcde', 5), { dead: [5], spares: [spareOn('a', 9)] });
    expect(spreadOf(healed)).toEqual(['aabcd']);
    expect(spreadOf(settle(healed, { spares: [spareOn('e', 5)] }))).toEqual(['abcde']);
  });

  it('gives no host a majority, whichever nodes fail and wherever the spares are', () => {
    const hostsIn = (length: { minLength: number; maxLength: number }) => fc.array(fc.constantFrom(...'abcde'), length);
    const nodes = fc.uniqueArray(fc.integer({ min: 1, max: 10 }), { maxLength: 2 });
    const phase = fc.record({ dead: nodes, down: nodes, spares: hostsIn({ minLength: 0, maxLength: 2 }) });
    const phases = fc.array(phase, { minLength: 2, maxLength: 4 });
    const hosts = hostsIn({ minLength: 5, maxLength: 7 });
    /** A dead member acknowledges no write, and so adds nothing to its host's share. */
    const hasMajority = (layout: Layout, id: number, dead: readonly NodeId[] = []): boolean => {
      const members = layout.groups[id]?.members ?? [];
      const live = members.filter((node) => !dead.includes(node));
      const names = hostsOf(layout, live);
      return names.some((host) => 2 * names.filter((each) => each === host).length > members.length);
    };
    const property = fc.property(hosts, fc.constantFrom(3, 5), fc.boolean(), phases, (names, size, zoned, all) => {
      const zoneOf = (host: string) => (zoned ? (host < 'c' ? 'x' : 'y') : undefined);
      let layout = cluster(names.join(''), size, zoneOf);
      const spread = layout.groups.map(({ id }) => id).filter((id) => !hasMajority(layout, id));
      const [dead, spares] = [[] as NodeId[], [] as Spare[]];
      for (const each of all) {
        dead.push(...each.dead);
        for (const host of each.spares) spares.push({ ...spareOn(host, 20 + spares.length), zone: zoneOf(host) });
        const health = { dead, down: each.down, spares };
        const settled = settle(layout, health);
        expect(spread.filter((id) => hasMajority(settled, id, dead))).toEqual([]);
        layout = step(layout, health);
        const started = layout.groups.find(hasStarted);
        if (started !== undefined) layout = establish(layout, started);
      }
    });
    fc.assert(property, { ...fixed, numRuns: runsOf(60) });
  });

  it('logs one warning when a replacement gives a host a majority', () => {
    const logger = new ListLogger();
    const log = new ChangeLog(logger, new MetricsRegistry());
    const healing = changed(cluster('abc'), { type: 'replace', node: 3, spare: spareOn('a', 9) }, { dead: [3] });
    log.onLayout(cluster('abc'), healing, 1);
    log.onLayout(healing, settle(healing, { dead: [3] }), 1);
    expect(logger.lines.filter((line) => line.includes('placed on host a'))).toHaveLength(1);
  });

  it('never lowers the number of hosts of a group, and ends, in any sequence of failures', () => {
    const hosts = fc.array(fc.constantFrom(...'abcde'), { minLength: 5, maxLength: 9 });
    const nodes = fc.uniqueArray(fc.integer({ min: 1, max: 9 }), { maxLength: 2 });
    const failures = fc.array(fc.record({ dead: nodes, down: nodes }), { minLength: 2, maxLength: 4 });
    const property = fc.property(hosts, fc.constantFrom(3, 5), fc.boolean(), failures, (names, size, zoned, phases) => {
      const first = cluster(names.join(''), size, zoned ? (host) => (host < 'c' ? 'x' : 'y') : undefined);
      const hostCount = (members: readonly NodeId[]): number => new Set(hostsOf(first, members)).size;
      const dead: NodeId[] = [];
      let layout = first;
      for (const phase of phases) {
        dead.push(...phase.dead);
        const health = { dead, down: phase.down };
        for (const { id, members } of settle(layout, health).groups)
          expect(hostCount(members)).toBeGreaterThanOrEqual(hostCount(layout.groups[id]?.members ?? []));
        layout = step(layout, health);
        const started = layout.groups.find(hasStarted);
        if (started !== undefined) layout = establish(layout, started);
      }
    });
    fc.assert(property, { ...fixed, numRuns: runsOf(60) });
  });
});

describe('an operator', () => {
  it('can drain one of three hosts', () => {
    const health = { dead: [5, 6] };
    const drained = settle(changed(cluster('aabbcc'), { type: 'drain', nodes: [5, 6] }, health), health);
    expect(idsOf(drained)).toEqual([1, 2, 3, 4]);
  });

  it('can replace a node by one on another member’s host', () => {
    const health = { dead: [3] };
    const replacing = changed(cluster('abc'), { type: 'replace', node: 3, spare: spareOn('a', 9) }, health);
    expect(spreadOf(settle(replacing, health))).toEqual(['aab']);
  });

  it('recovers onto spares of different hosts', () => {
    const layout = cluster('abc');
    const groups = layout.groups.map(({ id }) => ({ group: id, members: [1] }));
    const spares = [...'adde'].map((host, index) => spareOn(host, 10 + index));
    const change = { type: 'recover', epoch: layout.epoch, lost: [2, 3], revision: 1, groups, spares } as const;
    expect(hostsOf(changed(layout, change, { down: [2, 3] }), [4, 5])).toEqual(['d', 'e']);
  });
});
