import { KEEP_EXPIRY, NO_EXPIRY } from '@kvorum/common';
import { describe, expect, it } from 'vitest';
import { atomic, GROUP, names, putAll, putWith, Rig, step, ttl } from '@kvorum/test-support/core/rig';
import { add, cas, put, remove } from '@kvorum/test-support/core/values';
import { CorruptRecord, seal } from '../../../../src/core/index.ts';
import { isReadOnDemand, SIDE_RECORD } from '../../../../src/core/state/side-records.ts';

function withTtl(): Rig {
  const rig = new Rig();
  rig.run(putWith('a', ttl(1000), '1'));
  return rig;
}

describe('a key with a TTL', () => {
  it('expires at its deadline and not before, with an event, also across a restart and an outage', () => {
    const rig = withTtl();
    expect(rig.tick(400)).toEqual([]);
    expect(rig.reopen().tick(599, 599)).toEqual([]);
    expect(rig.ttl('a')).toEqual({ version: 1, expiresInMs: 1 });
    expect(rig.tick(1)).toEqual(['2 expired a']);
    expect([rig.get('a'), rig.ttl('a')]).toEqual([undefined, undefined]);
    expect(rig.metrics.value('expirations_total', { kind: 'key' })).toBe(1);
  });

  it('expires before the commands of the entry that reaches its deadline', () => {
    expect(withTtl().runAll([add('a', 1n)], 0, 1000)).toEqual([{ type: 'added', version: 3, value: 1n }]);
  });

  it.each([
    ['put', put('a', '2'), undefined],
    ['cas', cas('a', '1', '2'), undefined],
    ['put in a transaction', putWith('a', NO_EXPIRY), undefined],
    ['persist', atomic([step.touch('a', NO_EXPIRY)]), undefined],
    ['add', add('a', 1n), 1000],
    ['put that keeps it', putWith('a', KEEP_EXPIRY), 1000],
    [
      'counter with an initial TTL',
      atomic([step.add('a', 1n, { expiry: { type: 'initial-ttl', ttlMs: 3000 } })]),
      1000,
    ],
    ['longer TTL', putWith('a', ttl(3000)), 3000],
    ['shorter touch', atomic([step.touch('a', ttl(200))]), 200],
  ])('after a %s has the right deadline', (_, command, expiresInMs) => {
    for (const rig of [withTtl(), withTtl().reopen()]) {
      rig.run(command);
      expect(rig.ttl('a')?.expiresInMs).toBe(expiresInMs);
      expect(rig.tick((expiresInMs ?? 5000) - 1)).toEqual([]);
      expect(rig.tick(1)).toEqual(expiresInMs === undefined ? [] : ['3 expired a']);
    }
  });

  it('keeps its version and value when it is touched, and emits no event', () => {
    const rig = withTtl().reopen();
    rig.takeEvents();
    expect(rig.run(atomic([step.touch('a', ttl(5000)), step.touch('b', ttl(5000))]))).toMatchObject({
      results: [{ existed: true }, { existed: false }],
    });
    expect([rig.takeEvents(), rig.get('a'), rig.ttl('a')?.version, rig.get('b')]).toEqual([[], '1', 1, undefined]);
  });

  it('has one timer however often it is overwritten, and leaves no record behind', () => {
    const rig = new Rig();
    for (let round = 0; round < 5; round += 1) rig.reopen().runAll([putWith('a', ttl(1000 + round)), put('a', '')]);
    expect(rig.state.machine.describe?.()).toMatchObject({ timers: 1 });
    rig.runAll([remove('a'), putWith('b', ttl(100))]);
    rig.flush().tick(100);
    // Only the record of the applied index.
    expect(rig.flush().storage.dump(GROUP)).toHaveLength(1);
  });
});

describe('many keys that are due', () => {
  it('expire in order of deadline and key, at most 1,000 per entry', () => {
    const rig = new Rig();
    const [late, early] = [names(900, 'a'), names(900, 'b')];
    rig.runAll([putAll(late.toReversed(), ttl(200)), putAll(early, ttl(100))]);
    const expected = [...early, ...late].map((key, place) => `${place + 3} expired ${key}`);
    expect(rig.reopen().tick(5000)).toEqual(expected.slice(0, 1000));
    expect(rig.ttl('a000899')?.expiresInMs).toBe(0);
    expect(rig.tick(0)).toEqual(expected.slice(1000));
  });

  it('stop expiring in an entry once their values exceed 1 MiB', () => {
    const rig = new Rig();
    rig.runAll(names(3).map((key) => putWith(key, ttl(100), 'x'.repeat(600_000))));
    expect([rig.tick(100).length, rig.tick(0).length]).toEqual([2, 1]);
  });
});

it('a snapshot with an unusable timer is refused', () => {
  const rig = withTtl().flush();
  const records = rig.storage.dump(GROUP).filter((record) => record.key[0] === SIDE_RECORD && isReadOnDemand(record));
  expect(records).toHaveLength(2);
  for (const record of records) {
    rig.state.checkSnapshotRecord(record);
    const value = seal(1, (writer) => writer.uint(1).uint(2));
    expect(() => rig.state.checkSnapshotRecord({ ...record, value })).toThrow(CorruptRecord);
  }
  const short = records.slice(1).map(({ key, value }) => ({ key: key.subarray(0, 5), value }));
  expect(() => short.forEach((record) => rig.state.checkSnapshotRecord(record))).toThrow(CorruptRecord);
});
