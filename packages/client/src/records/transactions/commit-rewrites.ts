/** Commits, in one attempt, the writes of many records that the caller has scanned. Stateless. */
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

/**
 * `plan` has further steps of the commit. Returns undefined if it has committed, and otherwise some of the stored keys
 * that have changed since they were read.
 */
export async function commitRewrites(
  source: KeySource,
  plan: Plan,
  rewrites: readonly Rewrite[],
  indexes: BucketIndexes | undefined,
  prepare: PrepareToAdd,
): Promise<Uint8Array[] | undefined> {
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
  const operations = records === undefined ? writes : await withEntries(read, source, records, writes, prepare);
  const command = atomicCommand(checks, [...plan.operations, ...operations], {});
  return commitWithEntries(source.context, command, source.options, (verdict) =>
    verdict.type === 'committed' ? undefined : verdict.failed.flatMap(({ index }) => checks[index]?.key ?? []),
  );
}

function versionCheck(key: Uint8Array, stored: Versioned | undefined): TransactionCheck {
  return { type: 'version', key, version: stored?.version ?? 0 };
}
