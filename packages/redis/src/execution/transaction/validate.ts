/**
 * Validates, in one round, values that may be stale. Each was written before the round began. If a linearizable read
 * in the round finds the same version, the key also had that value when the round began. So if no key has changed, the
 * values form a snapshot of that instant. Stateless.
 *
 * 1. Where the node leads, the round carries no keys: a quorum confirms the leader, and the keys are read directly.
 * 2. An absent key has no version. It must also not have existed since its first read, which the partition's bound on
 *    removed versions proves. A direct read brings that bound along; another partition is asked in a second round.
 */
import type { RecordRead } from '@kvorum/client/internal';
import { isSnapshot } from '@kvorum/client/internal';
import type { Version } from '@kvorum/common';
import { toBytes } from '../../resp/reply.ts';
import { confirmLeaders, isDirect } from './direct-reads.ts';
import type { Hold } from './read-budget.ts';
import type { Store } from './store.ts';
import { READ_BYTES } from './store.ts';

/** A key as an attempt has seen it. */
export interface Use {
  readonly key: string;
  /** Undefined for an absent key. */
  readonly version: Version | undefined;
  /** Undefined if the value was resident, or the key was expected to be absent. */
  readonly read: RecordRead | undefined;
}

type Validation =
  | { readonly isValid: true }
  /** The values are not proven. `reads` are those of the round, if a snapshot read may start from them. */
  | { readonly isValid: false; readonly reads: RecordRead[] | undefined };

export async function validate(store: Store, uses: readonly Use[], withTtl: boolean, hold: Hold): Promise<Validation> {
  const before = uses.map(({ key, read }) => read ?? store.directReads?.read(toBytes(key)));
  const after = await readAgain(store, uses, before, withTtl, hold);
  // A partition's revision says nothing about the writes of its intents, so it cannot prove a snapshot of them.
  const reads = after.some((read) => isDirect(read) && read.isFromIntent) ? undefined : after;
  const isUnchanged = uses.every(({ version }, at) => after[at]?.found?.version === version);
  if (!isUnchanged) return { isValid: false, reads };
  if (reads !== undefined && isSnapshot(reads)) return { isValid: true };
  const isAbsent = (_: unknown, at: number): boolean => uses[at]?.version === undefined;
  const isValid = await stayedAbsent(store, before.filter(isAbsent), after.filter(isAbsent));
  return isValid ? { isValid } : { isValid, reads };
}

/** Makes a linearizable read of each key (rule 1). A direct read has no TTL. */
async function readAgain(
  store: Store,
  uses: readonly Use[],
  before: readonly (RecordRead | undefined)[],
  withTtl: boolean,
  hold: Hold,
): Promise<RecordRead[]> {
  const { directReads } = store;
  const keys = uses.map(({ key }) => key);
  if (directReads === undefined || withTtl) return store.read(keys, hold, withTtl);
  const reads = new Map<string, RecordRead>();
  let bytes = 0;
  const add = (key: string, read: RecordRead | undefined): void => {
    if (read === undefined) return;
    reads.set(key, read);
    bytes += READ_BYTES + (read.found?.value.length ?? 0);
    hold(bytes);
  };
  const readOrdinarily = async (some: readonly string[]): Promise<void> => {
    const answers = await store.read(some, (pendingBytes) => hold(bytes + pendingBytes));
    some.forEach((key, at) => add(key, answers[at]));
  };
  const [confirmed] = await Promise.all([
    confirmLeaders(directReads, before.filter(isDirect)),
    readOrdinarily(keys.filter((_, at) => !isDirect(before[at]))),
  ]);
  keys.forEach((key, at) => {
    const read = before[at];
    const again = isDirect(read) ? directReads.read(read.key) : undefined;
    // A split may have moved the key since its first read, so the group of the second one counts.
    if (again !== undefined && confirmed.has(again.group)) add(key, again);
  });
  await readOrdinarily(keys.filter((key) => !reads.has(key)));
  return keys.map((key) => reads.get(key) as RecordRead);
}

/** Rule 2. */
async function stayedAbsent(
  store: Store,
  before: readonly (RecordRead | undefined)[],
  after: readonly RecordRead[],
): Promise<boolean> {
  if (before.length === 0) return true;
  return before.every((read) => read !== undefined) && store.parts.areSteady(before, after);
}
