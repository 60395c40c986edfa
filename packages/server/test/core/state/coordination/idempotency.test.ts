/** Commands with an idempotency key, in the state machine. */
import type { Command, CommandOutcome, WrappedCommand } from '@kvorum/common';
import { IDEMPOTENCY_RETENTION_MS, withIdempotency } from '@kvorum/common';
import { Noise } from '@kvorum/testing';
import { expect, it, vi } from 'vitest';
import {
  atomic,
  execute,
  fence,
  grant,
  GROUP,
  leaseId,
  lock,
  names,
  revoke,
  Rig,
  step,
  ttl,
} from '@kvorum/test-support/core/rig';
import { add, casVersion, put } from '@kvorum/test-support/core/values';
import type { Batch } from '../../../../src/core/index.ts';
import { SIDE_RECORD, sideKinds } from '../../../../src/core/state/side-records.ts';
import { seal } from '../../../../src/core/storage/sealed-record.ts';
import { CorruptRecord } from '../../../../src/core/storage/storage-ports.ts';
import { Nemesis } from './nemesis.ts';

const conflict = { type: 'failed', code: 'idempotency-conflict' } as const;
const digest = (number: number): Uint8Array => new Uint8Array(Uint32Array.of(number, 0, 0, 0).buffer);
const once = (key: number, command: Command, fingerprint = 0): Command =>
  withIdempotency(command as WrappedCommand, { key: digest(key), fingerprint: digest(fingerprint) });
const increment = (key: number): Command => once(key, add('n', 1n));
const sideRecords = (rig: Rig) =>
  rig
    .flush()
    .storage.dump(GROUP)
    .filter(({ key }) => key[0] === SIDE_RECORD);
const count = (rig: Rig): unknown => rig.state.machine.describe?.()['idempotencyKeys'];

it('executes once within an entry, and repeats the result after a restart', () => {
  const rig = new Rig();
  const [first, second] = rig.runAll([increment(1), increment(1)]);
  expect(first).toMatchObject({ type: 'added', value: 1n });
  expect([second, rig.reopen().run(increment(1))]).toEqual([first, first]);
  expect(rig.run(once(1, add('n', 2n), 7))).toEqual(conflict);
  expect([rig.get('n'), rig.takeEvents()]).toEqual(['1', ['1 put n=1']]);
});

it('treats the same idempotency key from different principals as different keys', () => {
  const rig = new Rig();
  rig.run(increment(1), 5);
  expect(rig.run(once(1, add('n', 1n), 7), 6)).toMatchObject({ value: 2n });
  expect(rig.run(increment(1))).toMatchObject({ value: 3n });
  expect(rig.run(increment(1), 5)).toMatchObject({ value: 1n });
});

it('repeats a mismatch, although the command would now succeed', () => {
  const rig = new Rig();
  const swap = once(1, casVersion('k', 2, 'new'));
  const first = rig.run(swap);
  expect(rig.run(put('k', 'old'))).toEqual({ type: 'written', version: 2 });
  expect([rig.run(swap), rig.get('k')]).toEqual([first, 'old']);
});

it('keeps a result for ten minutes, not counting outages, and then leaves no record', () => {
  const rig = new Rig();
  rig.run(increment(1));
  rig.reopen().tick(2 * IDEMPOTENCY_RETENTION_MS - 1, IDEMPOTENCY_RETENTION_MS);
  expect(rig.run(increment(1))).toMatchObject({ value: 1n });
  expect(rig.state.machine.dueInMs?.(rig.state.applied)).toBe(1);
  rig.tick(1);
  expect([sideRecords(rig), rig.state.machine.dueInMs?.(rig.state.applied)]).toEqual([[], Infinity]);
  expect(rig.run(increment(1))).toMatchObject({ value: 2n });
});

it('after a restart, reports a due deadline without reading storage, and the exact one after an entry', () => {
  const rig = new Rig();
  rig.runAll([increment(1), atomic([step.put('k', 'v', ttl(5000))])]);
  const { state } = rig.reopen();
  const reads = [vi.spyOn(rig.storage, 'get'), vi.spyOn(rig.storage, 'snapshot')];
  expect(state.machine.dueInMs?.(state.applied)).toBeLessThanOrEqual(0);
  for (const read of reads) expect(read).not.toHaveBeenCalled();
  rig.tick(1);
  expect(state.machine.dueInMs?.(state.applied)).toBe(4999);
});

it('removes a bounded number of results per entry, and one more for each that it stores', { tags: 'release' }, () => {
  const rig = new Rig();
  const increments = (from: number) => names(800).map((_, place) => increment(from + place));
  for (const from of [0, 800, 1600]) rig.runAll(increments(from));
  rig.reopen().tick(IDEMPOTENCY_RETENTION_MS);
  expect(count(rig)).toBe(1400);
  rig.runAll(increments(2400));
  expect(count(rig)).toBe(800);
});

it('bounds the large results of an entry, and does not store the refusal of the others', () => {
  const rig = new Rig();
  rig.run(put('large', 'v'.repeat(1024 * 1024)));
  const reads = [1, 2, 3].map((key) => once(key, atomic([step.get('large')])));
  const types = (commands: Command[]) => rig.runAll(commands).map(({ type }) => type);
  expect(types(reads)).toEqual(['committed', 'committed', 'refused']);
  expect(rig.state.machine.unflushedBytes).toBeGreaterThan(3 * 1024 * 1024);
  expect(types(reads)).toEqual(['committed', 'committed', 'refused']);
  expect(types(reads.slice(2))).toEqual(['committed']);
});

it('keeps results through a fence and a recovery', () => {
  const rig = new Rig();
  const first = rig.run(increment(1));
  rig.run(fence());
  rig.apply([{ type: 'recover', after: 0 }]);
  expect(rig.run(increment(1))).toEqual(first);
});

it('a repeated grant returns the first lease, and a lock result is stored only once the lock is held', () => {
  const rig = new Rig();
  expect(rig.runAll([once(1, grant(1)), once(1, grant(2))])).toMatchObject([
    { lease: leaseId(1) },
    { lease: leaseId(1) },
  ]);
  rig.run(lock('l', 3));
  expect(rig.run(once(2, lock('l', 4, { waits: false })))).toEqual({ type: 'claim', token: 0, isHeld: false });
  expect(rig.run(once(2, lock('l', 5)))).toEqual({ type: 'claim', token: 5, isHeld: false });
  rig.run(revoke(3));
  const acquired = { type: 'acquired', token: 5, lease: leaseId(5) };
  expect(rig.runAll([once(2, lock('l', 5)), once(2, lock('l', 6))])).toEqual([acquired, acquired]);
  expect(rig.lock('l')?.waiting).toBe(0);
});

it('accepts its own records in a snapshot, and refuses those that it could not use', () => {
  const rig = new Rig();
  rig.run(increment(1));
  const records = sideRecords(rig);
  expect(records).toHaveLength(3);
  for (const record of records) rig.state.checkSnapshotRecord(record);
  const value = seal(1, (writer) => writer.raw(new Uint8Array(17).fill(255)));
  for (const kind of [sideKinds.result, sideKinds.resultDeadline])
    expect(() => rig.state.checkSnapshotRecord({ key: Uint8Array.of(SIDE_RECORD, kind), value })).toThrow(
      CorruptRecord,
    );
});

it.each([1, 2, 3])('replicas agree with each other and with a model (seed %i)', (seed) => {
  const noise = new Noise(seed);
  const [calm, peer, nemesis] = [new Rig(), new Rig(), new Nemesis()];
  const model = new Map<string, { fingerprint: number; result: CommandOutcome; untilMs: number }>();
  const log: Batch[] = [];
  let [sum, leaseMs] = [0n, 0];
  for (let version = 1; version <= 300; version += 1) {
    const elapsedMs = noise.below(40) === 0 ? IDEMPOTENCY_RETENTION_MS : 30_000 * noise.below(4);
    const outageMs = noise.below(5) === 0 ? elapsedMs : 0;
    const [principal, key, fingerprint] = [noise.below(2), noise.below(6), noise.below(2)];
    leaseMs += elapsedMs - outageMs;
    let stored = model.get(`${principal} ${key}`);
    if (stored === undefined || stored.untilMs <= leaseMs) {
      sum += 1n;
      stored = {
        fingerprint,
        result: { type: 'added', version, value: sum },
        untilMs: leaseMs + IDEMPOTENCY_RETENTION_MS,
      };
      model.set(`${principal} ${key}`, stored);
    }
    const results = [stored.fingerprint === fingerprint ? stored.result : conflict];
    const commands = [execute([once(key, add('n', 1n), fingerprint)], principal)];
    log.push({ elapsedMs, outageMs, commands });
    for (const rig of [calm, peer, nemesis.rig])
      expect(rig.apply(commands, elapsedMs, outageMs)).toEqual([{ type: 'results', results }]);
    nemesis.rig.takeEvents();
    nemesis.act(noise, log, peer);
  }
  nemesis.finishFlush();
  expect(nemesis.rig.flush().storage.dump(GROUP)).toEqual(calm.flush().storage.dump(GROUP));
});
