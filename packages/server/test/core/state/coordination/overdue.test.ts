/** From cluster version 4, what is overdue counts as absent before expiry has removed it. */
import { NO_KEY } from '@kvorum/common';
import { describe, expect, it } from 'vitest';
import {
  atomic,
  deleteRange,
  execute,
  grant,
  GROUP,
  guard,
  leased,
  link,
  lock,
  names,
  putAll,
  putWith,
  renew,
  revoke,
  Rig,
  step,
  ttl,
  VERSION_4,
} from '@kvorum/test-support/core/rig';
import { add, b, cas, casVersion, put, remove, text } from '@kvorum/test-support/core/values';
import { PinnedGroup } from '../../../../src/core/features/snapshots/pinned-group.ts';
import { abort, commit, exists, intentOf, prepare } from '../../features/transactions/commands.ts';

const SCAN = { type: 'scan', key: NO_KEY, end: undefined, reverse: false, detail: 'keys', keysMax: 1000 };

/** Its entries may expire nothing. */
class BehindRig extends Rig {
  header = VERSION_4;

  apply(commands, elapsedMs = 0, outageMs = 0) {
    return super.apply(commands, elapsedMs, outageMs, 0);
  }

  keys() {
    return this.state.query(SCAN).entries.map(({ key }) => text(key));
  }

  /** The events of the command, without their revisions. */
  eventsOf(command) {
    this.takeEvents();
    this.run(command);
    return this.takeEvents().map((event) => event.replace(/^\d+ /, ''));
  }
}

function withOverdueKeys() {
  const rig = new BehindRig();
  rig.runAll([putWith('timed', ttl(100), '5'), grant(1, 100), putWith('leased', leased(1), '5'), put('plain', '5')]);
  rig.flush();
  // This fills the cache.
  expect([rig.get('timed'), rig.get('leased'), rig.tick(99), rig.keys().length]).toEqual(['5', '5', [], 3]);
  expect(rig.tick(1)).toEqual([]);
  return rig;
}

describe.each(['timed', 'leased'])('an overdue key (%s)', (key) => {
  it('is absent for every query, also after a restart', () => {
    const rig = withOverdueKeys();
    for (const each of [() => rig, () => rig.reopen()]) {
      const { found } = each().state.query({ type: 'record', key: b(key) });
      expect([rig.get(key), rig.ttl(key), found, rig.keys()]).toEqual([undefined, undefined, undefined, ['plain']]);
    }
  });

  it.each([
    [put(key, '1'), { type: 'written' }, `put ${key}=1`],
    [add(key, 1n), { value: 1n }, `put ${key}=1`],
    [casVersion(key, 0, '1'), { type: 'written' }, `put ${key}=1`],
    [cas(key, '5', '6'), { type: 'mismatch', version: 0 }],
    [remove(key), { existed: false }],
    [atomic([step.touch(key, ttl(9000))]), { results: [{ existed: false }] }],
    [atomic([step.put('other', '1')], [exists(key)]), { type: 'rejected' }],
  ])('expires before a command that names it: %#', (command, result, ...events) => {
    expect(withOverdueKeys().run(command)).toMatchObject(result);
    expect(withOverdueKeys().eventsOf(command)).toEqual([`expired ${key}`, ...events]);
  });

  it('counts as removed in the answer to a removals query', () => {
    const rig = withOverdueKeys();
    const { version } = rig.state.machine.tables.keys.get(b(key));
    expect(rig.state.query({ type: 'removals', key: b(key) }).versionMax).toBeGreaterThanOrEqual(version);
  });

  it('stays absent in a pinned snapshot after it is written again', () => {
    const rig = withOverdueKeys();
    const pinned = new PinnedGroup(rig.state.machine, rig.storage.pin(GROUP), { revision: 0 }, 0, []);
    rig.runAll([grant(1, 9000), putWith(key, leased(1))]);
    expect([pinned.read({ type: 'get', key: b(key) }).found, pinned.read(SCAN).count]).toEqual([undefined, 1]);
  });

  it.each([commit, abort])('stays until an intent that has checked it has finished: %#', (finish) => {
    const rig = new BehindRig();
    rig.runAll([putWith('timed', ttl(100)), grant(1, 100), putWith('leased', leased(1))]);
    const intent = intentOf(rig.run(prepare([], [exists(key)])));
    rig.tick(100);
    expect([rig.keys(), rig.run(prepare([], [exists(key)])).type]).toEqual([[key], 'refused']);
    rig.run(finish(intent));
    expect(rig.keys()).toEqual([]);
  });
});

it('a delete by prefix expires the overdue keys, and does not count them', () => {
  expect(withOverdueKeys().run(deleteRange(''))).toMatchObject({ count: 1 });
  expect(withOverdueKeys().eventsOf(deleteRange(''))).toEqual(['expired leased', 'delete plain', 'expired timed']);
});

it('a scan pauses in a long run of overdue keys', () => {
  const rig = new BehindRig();
  for (const prefix of 'abcdef') rig.run(putAll(names(1000, prefix), ttl(100)));
  rig.tick(100);
  expect(rig.state.query(SCAN)).toMatchObject({ count: 0, next: expect.any(Uint8Array) });
  expect(rig.eventsOf(deleteRange('', 'b')).length).toBe(1000);
});

it('an entry that makes a key overdue advances the revision', () => {
  const rig = new BehindRig();
  rig.run(putWith('a', ttl(100)));
  const { revision } = rig.state.applied;
  rig.tick(100);
  expect(rig.state.applied.revision).toBeGreaterThan(revision);
});

it('entries of cluster version 3 replay as before, and cannot bring a key back later', () => {
  const rig = new BehindRig();
  rig.header = { ...VERSION_4, clusterVersion: undefined };
  rig.run(putAll(['a', 'b'], ttl(100)));
  rig.apply([execute([atomic([step.touch('a', ttl(9000))])])], 100);
  expect([rig.keys(), rig.state.applied.revision]).toEqual([['a', 'b'], 2]);
  const older = rig.header;
  rig.header = VERSION_4;
  rig.tick(0);
  rig.reopen().header = older;
  expect([rig.run(remove('b')).existed, rig.keys()]).toEqual([false, ['a']]);
});

describe('an overdue lease', () => {
  it.each([
    [renew(1), { leases: [undefined] }],
    [link(1), { code: 'lease-expired' }],
    [revoke(1), { existed: false }],
    [putWith('other', leased(1)), { code: 'lease-expired' }],
    [{ type: 'lease-list', key: NO_KEY, after: 0 }, { leases: [] }],
    [grant(1), { keyCount: 0 }],
  ])('is gone for $type', (command, result) => {
    const rig = withOverdueKeys();
    expect([rig.run(command), rig.keys()]).toMatchObject([result, ['plain']]);
  });

  it('holds no lock and waits for none', () => {
    const rig = new BehindRig();
    const claims = [
      lock('l', 1, { ttlMs: 100 }),
      lock('l', 2, { ttlMs: 100 }),
      lock('l', 3),
      lock('m', 4, { ttlMs: 100 }),
    ];
    const [first, second, third, other] = rig.runAll(claims).map(({ token }) => token);
    rig.tick(100);
    expect(rig.lock('l', first)).toMatchObject({ claim: 'gone', holders: [{ token: third }], waiting: 0 });
    const { locks } = rig.state.query({ type: 'lock-list', key: NO_KEY, end: undefined, locksMax: 10 });
    expect(locks.map(({ name }) => text(name))).toEqual(['l']);
    expect(rig.eventsOf(atomic([step.put('a', '1')], [guard('l', third)]))).toEqual([
      `released l ${second}`,
      `released l ${first}`,
      `granted l ${third}`,
      'put a=1',
    ]);
    expect(rig.run(atomic([step.put('a', '2')], [guard('m', other)]))).toMatchObject({ code: 'lock-lost' });
  });
});

it('an entry without room for expiry takes a revision even in a group without deadlines, as in old logs', () => {
  const rig = new BehindRig();
  rig.apply([execute([put('a', 'v')])]);
  const { revision } = rig.state.applied;
  rig.apply([]);
  expect([rig.state.coordination.isPlain, rig.state.applied.revision]).toEqual([true, revision + 1]);
});
