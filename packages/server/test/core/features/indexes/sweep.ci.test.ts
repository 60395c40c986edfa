/** The leaders' sweep of indexes, on whole nodes. */
import { encodeRestoreMarker, NO_KEY } from '@kvorum/common';
import { describe, expect, it } from 'vitest';
import { beginRestoresAtVersion8 } from '@kvorum/test-support/core/old-restores';
import { grant, leased, revoke, step, ttl } from '@kvorum/test-support/core/rig';
import { b } from '@kvorum/test-support/core/values';
import { covering, MARKER, SweepRig } from './sweep-rig.ts';

const names = (count: number): string[] => Array.from({ length: count }, (_, at) => `r${at}`);
const NAMES = names(20);
const ALL_RECORDS = { type: 'delete-range', key: b('b/'), end: b('b0') } as const;

function filled(partitions: number, size = 1): SweepRig {
  const rig = new SweepRig(partitions, size);
  rig.write(NAMES.flatMap((name) => covering(name, `${name}-old`)));
  return rig;
}

function expectNothingLeft(rig: SweepRig): void {
  rig.drain();
  expect(rig.indexEntries).toEqual([]);
  expect(rig.backlog).toMatchObject({ marks: 0, orphans: 0 });
  expect(rig.countStored()).toBe(0);
}

/** A record and a position whose entry lies in another group. */
function remotePair(rig: SweepRig): [name: string, position: string] {
  const name = NAMES.find((each) => rig.groupOf(b(`b/${each}`)) !== rig.groupOf(b(`${MARKER}x`))) as string;
  return [name, 'x'];
}

describe.each([1, 4])('with %i partitions, no entry, list, mark or orphan outlives', (partitions) => {
  it('a delete or an update', () => {
    const rig = filled(partitions);
    rig.write(NAMES.flatMap((name) => covering(name, `${name}-new`)));
    rig.drain();
    expect(rig.indexEntries).toEqual(NAMES.map((name) => `${name}-new=${name}`).sort());
    for (const name of NAMES) rig.run({ type: 'delete', key: b(`b/${name}`) });
    expectNothingLeft(rig);
  });

  it('an expiry', () => {
    const rig = new SweepRig(partitions);
    rig.write(NAMES.flatMap((name) => covering(name, name, ttl(500))));
    rig.cluster.run(500);
    expectNothingLeft(rig);
  });

  it('a lease', () => {
    const rig = new SweepRig(partitions);
    rig.everywhere(grant(1));
    rig.write(NAMES.flatMap((name) => covering(name, name, leased(1))));
    expect(rig.indexEntries).toHaveLength(NAMES.length);
    rig.cluster.run(1000);
    expectNothingLeft(rig);
  });

  it('a range delete, also of records that are marked', () => {
    const rig = filled(partitions);
    rig.write(NAMES.slice(10).map((name) => step.put(`b/${name}`, 'unaware')));
    rig.everywhere(ALL_RECORDS);
    expectNothingLeft(rig);
  });
});

it('deletes over a thousand orphans in a few transactions, and then sends nothing', () => {
  const rig = new SweepRig(2);
  rig.write(names(2400).flatMap((name) => covering(name, name)));
  const decided = () => rig.cluster.server(1).metrics.value('transaction_attempts_total', { outcome: 'decided' });
  const before = decided();
  rig.clear();
  expectNothingLeft(rig);
  expect(decided() - before).toBeOneOf([4, 5, 6, 7, 8]);
  const { revisions } = rig;
  rig.cluster.run(10_000);
  expect(rig.revisions).toBe(revisions);
});

it('shows the backlog in the status and the metrics', () => {
  const rig = filled(4);
  rig.write([step.put('b/unaware', 'v')]);
  const [name, position] = remotePair(rig);
  rig.write(covering(name, position));
  rig.drain();
  rig.run({ type: 'delete', key: b(`b/${name}`) });
  const { node, metrics } = rig.cluster.server(1);
  node.collectMetrics();
  const total = (figure: string) => node.report().groups.reduce((sum, group) => sum + (group[figure] ?? 0), 0);
  expect([total('unsettledRecords'), total('orphanedEntries')]).toEqual([1, 1]);
  expect([metrics.value('index_unsettled_records'), metrics.value('index_orphaned_entries')]).toEqual([1, 1]);
});

describe('beside writers', () => {
  it.each([0, 90, 100, 110, 120, 130])('an entry stays if its record takes it again after %i ms', (delayMs) => {
    const rig = new SweepRig(4, 3);
    const [name, position] = remotePair(rig);
    rig.write(covering(name, position));
    rig.run({ type: 'delete', key: b(`b/${name}`) });
    rig.cluster.run(delayMs);
    rig.write(covering(name, position));
    rig.drain();
    expect([rig.indexEntries, rig.backlog.orphans]).toEqual([[`${position}=${name}`], 0]);
  });

  it('an entry stays if another record has taken it', () => {
    const rig = new SweepRig(4);
    const [name, position] = remotePair(rig);
    rig.write(covering(name, position));
    rig.run({ type: 'delete', key: b(`b/${name}`) });
    rig.write(covering('heir', position));
    rig.drain();
    expect([rig.indexEntries, rig.backlog.orphans]).toEqual([[`${position}=heir`], 0]);
  });

  it('the entry of a marked record stays until the record is removed', () => {
    const rig = new SweepRig(4);
    const [name, position] = remotePair(rig);
    rig.write(covering(name, position));
    rig.run({ type: 'delete', key: b(`b/${name}`) });
    const written = rig.run({ type: 'put', key: b(`b/${name}`), value: b(position) });
    rig.drain();
    expect(rig.indexEntries).toEqual([`${position}=${name}`]);
    expect(rig.backlog).toMatchObject({ marks: 1, orphans: 0 });
    expect(rig.run({ type: 'get', key: b(`b/${name}`) })).toMatchObject({ found: { version: written.result.version } });
    rig.run({ type: 'delete', key: b(`b/${name}`) });
    expectNothingLeft(rig);
  });

  it('records that change all the time do not hold up the sweep', () => {
    const rig = filled(4);
    for (let round = 0; round < 30; round += 1) {
      rig.write(NAMES.flatMap((name) => covering(name, `${name}-${round}`)));
      rig.cluster.run(20);
    }
    expect(rig.indexEntries.filter((entry) => entry.includes('-old'))).toEqual([]);
  });
});

it('drops the marks of absent records with their entries, and keeps those of present records', () => {
  const rig = new SweepRig(4);
  const [name, position] = remotePair(rig);
  rig.write(covering(name, position));
  rig.run({ type: 'delete', key: b(MARKER + position) });
  rig.write(NAMES.map((each) => step.put(`${MARKER}absent-${each}`, `absent-${each}`)));
  rig.drain();
  expect([rig.indexEntries, rig.backlog.marks]).toEqual([[], 1]);
});

describe('without a client that settles', () => {
  it('the marks of the entries that a record has left do not pile up', () => {
    const rig = new SweepRig(4);
    rig.write([step.put('b/r', '0'), step.put(`${MARKER}0`, 'r')]);
    // A client of release 0.7 moves the entry with each update.
    for (let at = 1; at <= 30; at += 1)
      rig.write([step.put('b/r', `${at}`), step.delete(`${MARKER}${at - 1}`), step.put(`${MARKER}${at}`, 'r')]);
    rig.drain();
    expect(rig.indexEntries).toEqual(['30=r']);
    expect(rig.backlog.marks).toBeOneOf([1, 2]);
  });

  it('the marks of records that are removed after the sweep has seen them do not pile up', () => {
    const rig = new SweepRig(4);
    for (const name of names(40)) {
      rig.write([step.put(`b/${name}`, 'v')]);
      rig.write([step.put(MARKER + name, name)]);
      rig.cluster.run(300);
      rig.run({ type: 'delete', key: b(`b/${name}`) });
    }
    rig.drain();
    expect(rig.backlog.marks).toBeLessThan(10);
  });

  it('the lists that the end of a lease has left are released', () => {
    const rig = new SweepRig(1);
    const entries = names(1000).map((position) => b(MARKER + position));
    const covers = [{ marker: b(MARKER), entries }];
    rig.everywhere(grant(1, 60_000));
    for (const name of NAMES) rig.write([{ ...step.put(`b/${name}`, 'v', leased(1)), covers }]);
    rig.everywhere(revoke(1));
    expect(rig.backlog.marks).toBe(3);
    expectNothingLeft(rig);
  });
});

describe('a registration whose marker is gone', () => {
  it("ends even if the marker's partition has none", () => {
    const rig = new SweepRig(4);
    rig.run({ type: 'delete', key: b(MARKER) });
    rig.drain();
    const other = rig.groups.find((group) => group !== rig.groupOf(b(MARKER)));
    rig.run({ type: 'index-register', key: b(MARKER) }, other);
    rig.drain();
    expect(rig.backlog.registrations).toBe(0);
  });

  it.each([1, 4])('ends in all %i partitions, with its lists, marks and orphans', (partitions) => {
    const rig = filled(partitions);
    // The other partitions look for the marker once. After that, only the marker's partition can notice its loss.
    rig.drain();
    rig.write([step.put('b/unaware', 'v'), step.delete('b/r0'), step.delete('b/r1'), step.delete(MARKER)]);
    rig.drain();
    expect(rig.backlog).toEqual({ marks: 0, orphans: 0, registrations: 0 });
    expect(rig.countStored()).toBe(0);
    expect(rig.keys('b/')).toHaveLength(NAMES.length - 1);
  });

  it('is spared by a delayed request if a client has registered the index again', () => {
    const rig = filled(4, 3);
    rig.hold = (message) => message.type === 'forward' && message.request.type === 'execute';
    rig.run({ type: 'delete', key: b(MARKER) });
    rig.cluster.until(() => rig.held.length > 0);
    rig.register();
    rig.deliverHeld();
    rig.drain();
    expect(rig.backlog.registrations).toBe(4);
  });
});

describe('the sweep resumes', () => {
  it('after a change of leader', () => {
    const rig = filled(4, 3);
    rig.everywhere(ALL_RECORDS);
    rig.cluster.kill(rig.leaderOf(1));
    rig.cluster.until(() => rig.backlog.orphans === 0);
    expect(rig.indexEntries).toEqual([]);
  });

  it('after a restart', () => {
    const rig = filled(4);
    expect(rig.countStored()).toBe(NAMES.length);
    rig.everywhere(ALL_RECORDS);
    expect(rig.backlog.orphans).toBeGreaterThan(0);
    rig.cluster.kill(1);
    rig.cluster.start(1);
    expectNothingLeft(rig);
  });

  it('after an outage of other partitions, during which it backs off', () => {
    const rig = filled(4, 3);
    let prepares = 0;
    rig.everywhere(ALL_RECORDS);
    rig.hold = (message) => message.type === 'forward' && (prepares += 1) > 0;
    rig.cluster.run(20_000);
    expect(rig.backlog.orphans).toBeGreaterThan(0);
    expect(prepares).toBeLessThan(100);
    rig.hold = undefined;
    rig.cluster.until(() => rig.backlog.orphans === 0);
    expect(rig.indexEntries).toEqual([]);
  });

  it('after a restore, during which it deletes nothing', () => {
    beginRestoresAtVersion8();
    const rig = filled(4);
    const next = encodeRestoreMarker({ digest: '', clusterId: '', madeMs: 0, keys: 0, restored: 0, resumable: true });
    const markers = rig.everywhere({ type: 'cas-version', key: NO_KEY, expectedVersion: 0, next });
    rig.everywhere(ALL_RECORDS);
    const entries = rig.indexEntries;
    rig.drain();
    expect([rig.indexEntries, entries.length > 0]).toEqual([entries, true]);
    for (const [at, { result }] of markers.entries())
      rig.run({ type: 'cas-version', key: NO_KEY, expectedVersion: result.version, next: NO_KEY }, at + 1);
    expectNothingLeft(rig);
  });
});
