/**
 * Commits, in one attempt, the writes of many records that the caller has scanned. Stateless.
 *
 * A record that keeps its TTL and its indexed value would put its entry again, as it is. The commit checks the entry
 * instead, which costs far less. It cannot skip the entry, because an unaware writer, or an earlier schema or function,
 * may have left the record without it.
 */
import type { TransactionCheck, TransactionOperation, Versioned } from '@kvorum/common';
import type { Plan } from '@kvorum/common/internal';
import { textDecoder } from '../../calls/boundary/results.ts';
import { keyBytes } from '../../calls/options/arguments.ts';
import { atomicCommand } from '../../keys/writes/commit.ts';
import type { BucketIndexes } from '../indexes/bucket-indexes.ts';
import type { KeySource } from '../indexes/key-source.ts';
import type { PrepareToAdd } from '../indexes/possible-holders.ts';
import { commitWithEntries } from '../indexes/room-for-entries.ts';
import type { CheckedRead } from './entry-moves.ts';
import { withEntries } from './entry-writes.ts';

export interface Rewrite {
  /** The key within the bucket. */
  readonly key: string;
  readonly stored: Versioned;
  readonly write: TransactionOperation;
}

export interface Rejection {
  /** Stored keys that have changed since they were read. There may be more. */
  readonly changedKeys: readonly Uint8Array[];
  /** Whether the check of an entry has failed. The next attempt should then put all entries. */
  readonly lacksEntries: boolean;
}

/** `plan` has further steps of the commit. Returns undefined if it has committed. */
export async function commitRewrites(
  source: KeySource,
  plan: Plan,
  rewrites: readonly Rewrite[],
  indexes: BucketIndexes | undefined,
  putsAllEntries: boolean,
  prepare: PrepareToAdd,
): Promise<Rejection | undefined> {
  const checks = [...plan.checks, ...rewrites.map(({ write, stored }) => versionCheck(write.key, stored))];
  const known = new Map<string, Promise<Versioned | undefined>>(
    rewrites.map(({ write, stored }) => [textDecoder.decode(write.key), Promise.resolve(stored)]),
  );
  const fetch: CheckedRead = async (key) => {
    const found = await source.get(key);
    checks.push(versionCheck(keyBytes(key), found));
    return found;
  };
  const read: CheckedRead = (key) => {
    const reading = known.get(key) ?? fetch(key);
    known.set(key, reading);
    return reading;
  };
  const writes = rewrites.map(({ write }) => write);
  const records = indexes && rewrites.map(({ key, write }) => ({ indexes, key, writes: [write] }));
  const operations = [...plan.operations];
  const entryChecks: TransactionCheck[] = [];
  for (const each of records === undefined ? writes : await withEntries(read, source, records, writes, prepare)) {
    const keepsEntry = each.type === 'put' && each.covered === true && each.expiry.type === 'keep';
    if (keepsEntry && !putsAllEntries) entryChecks.push({ type: 'value', key: each.key, value: each.value });
    else operations.push(each);
  }

  const command = atomicCommand([...checks, ...entryChecks], operations, {});
  return commitWithEntries(source.context, command, source.options, (verdict) => {
    if (verdict.type === 'committed') return undefined;
    const changedKeys = verdict.failed.flatMap(({ index }) => checks[index]?.key ?? []);
    return { changedKeys, lacksEntries: changedKeys.length < verdict.failed.length };
  });
}

function versionCheck(key: Uint8Array, stored: Versioned | undefined): TransactionCheck {
  return { type: 'version', key, version: stored?.version ?? 0 };
}
