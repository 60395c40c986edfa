/**
 * Reads named keys as they all were at one instant, with ordinary linearizable gets. Stateless.
 *
 * 1. Reads that one group served at one revision are consistent.
 * 2. Otherwise the keys are read again. If none has changed, they all had their values between the two rounds.
 * 3. A key that is absent twice may have existed in between, unless its group has removed no key that is newer than the
 *    first read.
 * 4. A round is also consistent if the keys that changed before or after it satisfy rule 1. So one busy group cannot
 *    starve a read.
 * 5. After a few rounds the keys are read from a cluster snapshot, which briefly pauses writers. Rounds that wait for
 *    locks are slow, so this also happens once they have used a quarter of the time.
 */
import type { GroupId, Served, Version, Versioned } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import type { Steps } from '../steps/steps.ts';
import { timeLeft } from '../steps/steps.ts';

export interface KeyRead {
  readonly key: Uint8Array;
  readonly found: Versioned | undefined;
  readonly group: GroupId;
  readonly served: Served;
  /** The bound of `ReadHost.removals` at the time of this read, if the read has brought it along. */
  readonly removedVersionMax?: Version | undefined;
}

export interface KeyReader {
  /** Reads the keys concurrently. */
  read(keys: readonly Uint8Array[]): Steps<KeyRead[]>;
}

/** Reads from one cluster snapshot. */
export interface PinnedReader extends KeyReader {
  release(): void;
}

export interface ReadHost extends KeyReader {
  /**
   * For the group of each key, a bound on the versions of the keys that it has removed. `Infinity` below cluster
   * version 3.
   */
  removals(keys: readonly Uint8Array[]): Steps<Version[]>;
  /** Opens a cluster snapshot. Returns undefined if the cluster cannot take one. */
  pin(): Steps<PinnedReader | undefined>;
}

/** The read of rule 5. Returns undefined if the cluster cannot serve it. */
type ReadAtOnce = (keys: readonly Uint8Array[]) => Steps<KeyRead[] | undefined>;

/** The rounds, or attempts of a transaction, after which a reader asks for a cluster snapshot. */
export const TRIES_BEFORE_PIN = 4;
const ROUNDS_MAX = 32;

/** Returns one read per key, in input order. */
export function* readSnapshot(host: ReadHost, keys: readonly Uint8Array[]): Steps<KeyRead[]> {
  const timeoutMs = yield* timeLeft();
  function* readAtOnce(): Steps<KeyRead[] | undefined> {
    return yield* readPinned(yield* host.pin(), keys);
  }
  return yield* continueFrom(host, yield* host.read(keys), timeoutMs, readAtOnce);
}

/** Like `readSnapshot` after a first round that the caller has read. Returns `first` itself if it is consistent. */
export function* completeSnapshot(host: ReadHost, first: KeyRead[], readAtOnce: ReadAtOnce): Steps<KeyRead[]> {
  return yield* continueFrom(host, first, yield* timeLeft(), readAtOnce);
}

function* continueFrom(host: ReadHost, first: KeyRead[], timeoutMs: number, readAtOnce: ReadAtOnce): Steps<KeyRead[]> {
  const keys = first.map(({ key }) => key);
  let pinAtLeftMs = 0.75 * timeoutMs;
  let reads = first;
  let steadyBefore = reads.map(() => false);
  for (let round = 1; !isSnapshot(reads); round += 1) {
    if (round % TRIES_BEFORE_PIN === 0 || (yield* timeLeft()) < pinAtLeftMs) {
      const pinnedReads = yield* readAtOnce(keys);
      if (pinnedReads !== undefined) return pinnedReads;
      pinAtLeftMs = 0;
    }
    if (round === ROUNDS_MAX) throw keptChanging();
    const next = yield* host.read(keys);
    const steady = yield* steadyBetween(host, reads, next);
    const unsteady = reads.filter((_, index) => !(steadyBefore[index] && steady[index]));
    if (steady.every(Boolean) || isSnapshot(unsteady)) break;
    [reads, steadyBefore] = [next, steady];
  }
  return reads;
}

/** Rule 1. Revisions of different groups are not comparable. */
export function isSnapshot(reads: readonly KeyRead[]): boolean {
  const [first] = reads;
  return reads.every(({ group, served }) => group === first?.group && served.revision === first.served.revision);
}

/**
 * Rules 2 and 3. Says for each key whether it certainly stayed the same from its read in `before` to that in `after`.
 */
export function* steadyBetween(
  host: ReadHost,
  before: readonly KeyRead[],
  after: readonly KeyRead[],
): Steps<boolean[]> {
  const pairs = before.map((read, index) => [read, after[index] as KeyRead] as const);
  const isDoubtful = (a: KeyRead, b: KeyRead): boolean =>
    a.found === undefined && b.found === undefined && a.served.revision !== b.served.revision;
  const unbounded = pairs.filter(([a, b]) => isDoubtful(a, b) && b.removedVersionMax === undefined);
  const bounds = unbounded.length === 0 ? [] : yield* host.removals(unbounded.map(([{ key }]) => key));
  const boundOf = new Map(unbounded.map(([a], index) => [a, bounds[index]]));
  return pairs.map(([a, b]) => {
    if (!isDoubtful(a, b)) return a.found?.version === b.found?.version;
    return (b.removedVersionMax ?? boundOf.get(a) ?? Infinity) <= a.served.revision;
  });
}

/**
 * Whether the error means that a cluster snapshot has ended, as by a restart or a broken connection. A snapshot read
 * then continues without one.
 */
export function isLostSnapshot(error: unknown): boolean {
  return error instanceof KvorumError && error.code === 'snapshot-expired';
}

/** Reads the keys from a cluster snapshot, and releases it. Returns undefined if there is none, or it was lost. */
export function* readPinned(
  pinned: PinnedReader | undefined,
  keys: readonly Uint8Array[],
): Steps<KeyRead[] | undefined> {
  if (pinned === undefined) return undefined;
  try {
    return yield* pinned.read(keys);
  } catch (error) {
    if (isLostSnapshot(error)) return undefined;
    throw error;
  } finally {
    pinned.release();
  }
}

function keptChanging(): KvorumError {
  const cause = `the keys changed during each of ${ROUNDS_MAX} reads, and the cluster could not take a snapshot`;
  return new KvorumError('conflict', `${cause}; try again`);
}
