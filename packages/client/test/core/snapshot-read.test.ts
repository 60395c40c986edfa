/**
 * The snapshot read against a model store, in which other clients write between any two reads. A key's first letter is
 * its group.
 */
import type { Versioned } from '@kvorum/common';
import { decodeUtf8, encodeUtf8, KvorumError } from '@kvorum/common';
import { ManualClock } from '@kvorum/testing';
import fc from 'fast-check';
import { expect, it, vi } from 'vitest';
import { runsOf } from '@kvorum/test-support/sample';
import { Reservation } from '../../src/core/procedures/reservation.ts';
import type { KeyRead, ReadHost } from '../../src/core/procedures/snapshot-read.ts';
import { readSnapshot } from '../../src/core/procedures/snapshot-read.ts';
import type { Steps } from '../../src/core/steps/steps.ts';
import { perform, run } from '../../src/core/steps/steps.ts';
import { transact } from '../../src/core/procedures/transaction.ts';

class Store implements ReadHost {
  /** The versions of all keys after each write. */
  readonly history: Record<string, number>[] = [{}];
  pins = 0;
  nowMs = 0;
  canPin = true;
  lostPins = 0;
  readonly #revisions: Record<string, number> = { a: 0, b: 0 };
  readonly #removed: Record<string, number> = { a: 0, b: 0 };
  readonly #beforeRead: (store: Store) => void;

  constructor(beforeRead: (store: Store) => void) {
    this.#beforeRead = beforeRead;
  }

  write(key: string, isDelete = false): void {
    const group = key.charAt(0);
    const state = this.history.at(-1)!;
    const revision = (this.#revisions[group]! += 1);
    if (isDelete) this.#removed[group] = Math.max(this.#removed[group]!, state[key] ?? 0);
    this.history.push({ ...state, [key]: isDelete ? 0 : revision });
  }

  read(keys: readonly Uint8Array[]): Steps<KeyRead[]> {
    return now(keys.map((key) => (this.#beforeRead(this), this.#get(key))));
  }

  removals(keys: readonly Uint8Array[]): Steps<number[]> {
    return now(keys.map((key) => this.#removed[decodeUtf8(key).charAt(0)]!));
  }

  pin() {
    const read = (keys: readonly Uint8Array[]) => {
      if (this.pins <= this.lostPins) throw new KvorumError('snapshot-expired', 'a node has restarted');
      return now(keys.map((key) => this.#get(key)));
    };
    this.pins += 1;
    return now(this.canPin ? { read, release: () => undefined } : undefined);
  }

  #get(key: Uint8Array): KeyRead {
    const name = decodeUtf8(key);
    const version = this.history.at(-1)![name] ?? 0;
    const found: Versioned | undefined = version === 0 ? undefined : { version, value: key };
    const served = { node: 1, ballot: 1, revision: this.#revisions[name.charAt(0)]! };
    return { key, found, group: name.charCodeAt(0), served };
  }
}

function now<Result>(result: Result): Steps<Result> {
  return perform((_timeoutMs, done) => (done(result), () => undefined));
}

function versionsRead(store: Store, keys: readonly string[], timeoutMs = Infinity): number[] {
  let outcome: unknown;
  run(
    readSnapshot(store, keys.map(encodeUtf8)),
    () => store.nowMs,
    timeoutMs,
    (result) => (outcome = result),
  );
  if (outcome instanceof Error) throw outcome;
  return (outcome as KeyRead[]).map(({ found }) => found?.version ?? 0);
}

it('returns only states that existed, whatever is written and deleted meanwhile', () => {
  const keys = ['a1', 'b1', 'a2'];
  const writes = fc.array(fc.tuple(fc.constantFrom(...keys), fc.boolean()), { maxLength: 3 });
  const property = fc.property(fc.array(writes, { minLength: 12, maxLength: 12 }), (schedule) => {
    const left = [...schedule];
    const store = new Store((self) => left.shift()?.forEach(([key, isDelete]) => self.write(key, isDelete)));
    const versions = versionsRead(store, keys);
    expect(store.history.map((state) => keys.map((key) => state[key] ?? 0))).toContainEqual(versions);
  });
  fc.assert(property, { seed: 1, numRuns: runsOf(3000) });
});

it('returns the new versions of two keys if both change between the first read of one and of the other', () => {
  const keys = ['a1', 'b1'];
  let reads = 0;
  const store = new Store((self) => {
    reads += 1;
    if (reads === 2) for (const key of keys) self.write(key);
  });
  for (const key of keys) store.write(key);
  expect(versionsRead(store, keys)).toEqual([2, 2]);
});

it('does not report two keys as absent if they were never absent at the same time', () => {
  let reads = 0;
  const store = new Store((self) => {
    const [next, other] = (reads += 1) % 2 === 1 ? ['a1', 'b1'] : ['b1', 'a1'];
    self.write(other);
    self.write(next, true);
  });
  expect(versionsRead(store, ['a1', 'b1'])).not.toEqual([0, 0]);
});

/** A body that only reads wants no keys. */
const withoutReservations = () => ({
  reservation: new Reservation({ clock: new ManualClock(), random: { nextUint32: () => 0 } }, undefined as never),
  hasOwnRival: () => false,
  queue: () => now(undefined),
  reserve: () => expect.unreachable(),
});

it('retries a transaction with inconsistent reads, even if their groups have equal revisions', () => {
  const store = new Store(() => undefined);
  const host = Object.assign(store, {
    random: { nextUint32: () => 0 },
    guard: undefined,
    attemptsMax: 2,
    leftMs: () => Infinity,
    ...withoutReservations(),
    pause: () => now(undefined),
    commit: () => now(true),
  });
  store.write('a1');
  const steps = transact(host, (attempt) => {
    const reads: KeyRead[] = [];
    function* body(): Steps<unknown> {
      reads.push(...(yield* store.read([encodeUtf8('a1')])));
      if (attempt === 1) for (const key of ['a1', 'b1']) store.write(key);
      reads.push(...(yield* store.read([encodeUtf8('b1')])));
      return reads.map(({ found }) => found?.version);
    }
    return { reads, writes: [], firstKey: undefined, run: body };
  });
  const done = vi.fn();
  run(steps, () => 0, Infinity, done);
  expect(done).toHaveBeenCalledWith([2, 1]);
});

it('needs no cluster snapshot if only one group changes, or only older keys are deleted', () => {
  const old = Array.from({ length: 20 }, (_, index) => `b-old${index}`);
  const store = new Store((self) => {
    self.write('a1');
    self.write(old.pop()!, true);
  });
  for (const key of old) store.write(key);
  expect(versionsRead(store, ['a1', 'b1'])).toEqual([expect.any(Number), 0]);
  expect(store.pins).toBe(0);
});

it('turns to a snapshot of the cluster under constant writes, and fails if there is none', () => {
  const store = new Store((self) => ['a1', 'b1'].forEach((key) => self.write(key)));
  const [a, b] = versionsRead(store, ['a1', 'b1']);
  expect([a, store.pins]).toEqual([b, 1]);
  store.canPin = false;
  expect(() => versionsRead(store, ['a1', 'b1'])).toThrow(/could not take a snapshot/);
});

it('turns to a snapshot of the cluster in time if its rounds are slow', () => {
  const store = new Store((self) => {
    self.nowMs += 700;
    for (const key of ['a1', 'b1']) self.write(key);
  });
  const [a, b] = versionsRead(store, ['a1', 'b1'], 5000);
  expect([a, store.pins]).toEqual([b, 1]);
});

it('takes another cluster snapshot if the first has expired', () => {
  const store = new Store((self) => ['a1', 'b1'].forEach((key) => self.write(key)));
  store.lostPins = 1;
  const [a, b] = versionsRead(store, ['a1', 'b1']);
  expect([a, store.pins]).toEqual([b, 2]);
});

it('runs a transaction that only reads again when its snapshot of the cluster is lost', () => {
  const store = new Store((self) => ['a1', 'b1'].forEach((key) => self.write(key)));
  const host = Object.assign(store, {
    lostPins: 1,
    guard: undefined,
    attemptsMax: 100,
    random: { nextUint32: () => 0 },
    leftMs: () => Infinity,
    ...withoutReservations(),
    pause: () => now(undefined),
    commit: () => now(false),
  });
  const steps = transact(host, (_attempt, reader) => {
    const reads: KeyRead[] = [];
    function* body(): Steps<number> {
      return reads.push(...(yield* reader.read(['a1', 'b1'].map(encodeUtf8))));
    }
    return { reads, writes: [], firstKey: undefined, run: body };
  });
  let outcome: unknown;
  run(
    steps,
    () => 0,
    Infinity,
    (result) => (outcome = result),
  );
  expect([outcome, store.pins]).toEqual([2, 2]);
});
