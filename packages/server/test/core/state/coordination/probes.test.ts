/** After a probe has found its records in memory, an entry must not wait for the disk. */
import { NO_KEY, withIdempotency } from '@kvorum/common';
import { describe, expect, it } from 'vitest';
import {
  atomic,
  deleteRange,
  execute,
  fence,
  grant,
  GROUP,
  leased,
  putWith,
  Replica,
  revoke,
  step,
  ttl,
} from '@kvorum/test-support/core/rig';
import { add, b, cas, casVersion, put, remove } from '@kvorum/test-support/core/values';
import { encodeBatch } from '../../../../src/core/index.ts';
import { IntentWaits } from '../../../../src/core/replication/contention/intent-waits.ts';
import { PinnedGroup } from '../../../../src/core/features/snapshots/pinned-group.ts';
import { keyLock } from '../../../../src/core/state/intents/lock-set.ts';
import { Prefetcher } from '../../../../src/core/storage/prefetcher.ts';
import { ColdStorage } from '../../cold-storage.ts';
import { MAIL, putUser, register, userSteps } from './index-commands.ts';
import { abort, commit, exists, intentOf, prepare } from '../../features/transactions/commands.ts';

class ColdRig extends Replica<ColdStorage> {
  constructor() {
    super(new ColdStorage());
    this.runAll([put('plain', '1'), putWith('timed', ttl(100), '1'), putWith('later', ttl(9000))]);
    this.runAll([grant(1, 5000), putWith('leased', leased(1))]);
    this.reopen();
  }

  reopen() {
    this.storage.write(GROUP, this.state.startFlush()?.records ?? []);
    this.restart();
  }

  /** Applies an entry as the applier does, and returns the records that it has waited for. */
  waitsOf(commands, elapsedMs = 0) {
    this.storage.evictAll();
    const payload = encodeBatch({ elapsedMs, outageMs: 0, commands });
    const batch = this.state.decode(payload);
    const prefetcher = new Prefetcher(this.storage, () => undefined);
    const apply = () => this.state.apply(this.state.applied.index, payload);
    while (!prefetcher.prefetch(() => this.state.probe(batch.commands, batch), apply)) this.storage.load();
    expect(this.storage.openViews).toBe(0);
    return this.storage.waits;
  }
}

describe('after its probe, an entry never blocks on the disk for a record', () => {
  it.each([
    add('timed', 1n),
    remove('timed'),
    cas('plain', '1', '2'),
    casVersion('plain', 1, '2'),
    atomic([step.get('plain'), step.put('timed', 'v'), step.touch('later', ttl(1))], [exists('leased')]),
    prepare([step.delete('plain'), step.add('timed', 1n)]),
    deleteRange('a'),
    revoke(1),
    fence(),
  ])('of $type', (command) => {
    expect(new ColdRig().waitsOf([execute([command])])).toEqual([]);
  });

  it('of an idempotency key, after the same entry has stored the first result', () => {
    const digests = [1, 2].map((byte) => new Uint8Array(16).fill(byte));
    const commands = digests.map((key) => withIdempotency(add('plain', 1n), { key, fingerprint: key }));
    expect(new ColdRig().waitsOf([execute(commands)])).toEqual([]);
  });

  it('of a recovery', () => {
    expect(new ColdRig().waitsOf([{ type: 'recover', after: 0 }])).toEqual([]);
  });

  it('of the keys and leases that expire', () => {
    const rig = new ColdRig();
    expect([rig.waitsOf([], 10_000), rig.takeEvents().filter((event) => event.includes('expired')).length]).toEqual([
      [],
      3,
    ]);
  });

  it('of a timer that expires before it was flushed', () => {
    const rig = new ColdRig();
    rig.waitsOf([execute([putWith('brief', ttl(10))])]);
    expect(rig.waitsOf([], 10)).toEqual([]);
  });

  it.each([commit, abort])('of a key whose expiry has waited for an intent: %#', (finish) => {
    const rig = new ColdRig();
    const intent = intentOf(rig.run(prepare([], [exists('timed')])));
    rig.tick(100);
    rig.reopen();
    expect(rig.waitsOf([execute([finish(intent)])])).toEqual([]);
    expect(rig.takeEvents()).toEqual([expect.stringContaining('expired timed')]);
  });
});

describe('after its probe, an entry never blocks on the disk for the records of an index', () => {
  const marker = b(MAIL);
  const orphan = { key: b('users/gone'), marker, entry: b(`${MAIL}g`) };

  function indexed(): ColdRig {
    const rig = new ColdRig();
    rig.runAll([
      register(),
      putUser('ann', ['a']),
      putUser('timed', ['t'], ttl(100)),
      putUser('leased', ['l'], leased(1)),
    ]);
    rig.runAll([putUser('gone', ['g']), put('users/marked', '1'), put(`${MAIL}m`, 'marked')]);
    rig.run(commit(intentOf(rig.run(prepare([step.delete('users/gone')])))));
    rig.reopen();
    return rig;
  }

  it.each([
    put('users/marked', '2'),
    put(`${MAIL}m`, 'ann'),
    remove('users/ann'),
    remove(`${MAIL}a`),
    putUser('ann', ['b']),
    putUser('gone', ['g']),
    atomic([step.put('users/ann', '1'), step.delete(`${MAIL}a`), step.put(`${MAIL}b`, 'ann')]),
    atomic([{ type: 'cover', key: b('users/ann'), marker, entries: [b(`${MAIL}b`)] }]),
    atomic([{ type: 'unmark', key: b(`${MAIL}m`), marker, record: b('users/marked'), sequence: 2 }]),
    atomic(
      [
        { type: 'delete-entry', key: orphan.entry, holder: b('gone') },
        { type: 'drop-orphan', ...orphan },
      ],
      [{ type: 'orphan', ...orphan }],
    ),
    prepare([step.put('users/marked', '2'), step.put(`${MAIL}b`, 'ann')]),
    deleteRange('users/'),
    revoke(1),
    register(),
  ])('of $type %#', (command) => {
    expect(indexed().waitsOf([execute([command])])).toEqual([]);
  });

  it('of commands that follow its first mark and its first orphan', () => {
    const rig = new ColdRig();
    rig.runAll([register(), putUser('ann', ['a']), putUser('bob', ['b'])]);
    rig.run(atomic([{ type: 'delete', key: b(`${MAIL}a`), covered: true }]));
    rig.reopen();
    const commands = [put('users/x', '1'), put('users/y', '1'), remove('users/ann'), putUser('bob', ['c'])];
    expect(rig.waitsOf([execute(commands)])).toEqual([]);
  });

  it('of a finish', () => {
    const rig = indexed();
    const intent = intentOf(rig.run(prepare([...userSteps('ann', ['b']), ...userSteps('gone', ['g'])])));
    rig.reopen();
    expect(rig.waitsOf([execute([commit(intent)])])).toEqual([]);
  });

  it('of the records that expire', () => {
    expect(indexed().waitsOf([], 10_000)).toEqual([]);
  });

  it('of an ended registration', () => {
    const rig = indexed();
    rig.run({ type: 'index-unregister', key: marker });
    expect(rig.waitsOf([execute([{ type: 'index-clean', key: NO_KEY }])])).toEqual([]);
  });
});

it('a pin loads the values of touched keys together, and then applies the committed intents', () => {
  const rig = new ColdRig();
  const steps = [step.touch('plain', ttl(500)), step.touch('later', ttl(500)), step.delete('timed')];
  const revision = intentOf(rig.run(prepare(steps)));
  const { storage, state } = rig;
  const { tables } = state.machine;
  const pinned = new PinnedGroup(state.machine, storage, { node: 1, ballot: 1, revision }, 0, []);
  const resolve = () => pinned.resolveIntents([{ group: GROUP, revision, home: tables.intents.get(revision).home }]);
  const prefetcher = new Prefetcher(storage, () => undefined);
  storage.evictAll();
  expect([prefetcher.read(resolve), storage.loading]).toEqual([undefined, ['plain', 'later']]);
  storage.load();
  expect(prefetcher.read(resolve)).toBe(pinned);
  const values = ['plain', 'later', 'timed'].map((key) => pinned.read({ type: 'get', key: b(key) }).found?.value);
  expect([values, storage.waits]).toEqual([[b('1'), b('v'), undefined], []]);
});

it('a prepare is compared with the waiting requests without a read of a slow disk', () => {
  const { storage, state } = new ColdRig();
  const waits = new IntentWaits(
    state.machine,
    { clock: { monotonicMs: () => 0 }, stateStorage: storage },
    () => undefined,
  );
  const waiter = { reply: () => undefined };
  const wanted = { shared: [], exclusive: [keyLock(b('plain'))] };
  waits.answer(execute([put('plain', '2')]), waiter, { type: 'refused', code: 'busy', message: '', wanted });
  waits.release();
  storage.evictAll();
  const request = execute([prepare([step.put('plain', '3')], [exists('later')])]);
  expect([waits.delay(request, waiter), storage.waits]).toEqual([true, []]);
});

it('a waiting prepare is released without a read of a slow disk', () => {
  const { storage, state } = new ColdRig();
  const released = [];
  const waits = new IntentWaits(state.machine, { clock: { monotonicMs: () => 0 }, stateStorage: storage }, (request) =>
    released.push(request),
  );
  const request = execute([prepare([step.put('plain', '3')], [exists('later')])]);
  const wanted = { shared: [], exclusive: [keyLock(b('plain'))] };
  waits.answer(request, { reply: () => undefined }, { type: 'refused', code: 'busy', message: '', wanted });
  storage.evictAll();
  waits.release();
  expect([released, storage.waits]).toEqual([[request], []]);
});
