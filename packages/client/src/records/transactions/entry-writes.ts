/**
 * Adds to a transaction the operations that keep indexes in step with its records, by the invariants of
 * indexes/bucket-indexes.ts. Stateless.
 *
 * Invariant: each write covers the copies that its bucket's functions own, so only a duplicate is
 * marked there. The transaction deletes the old entries itself, because those of an unverified index may be in no list.
 */
import type { Expiry, TransactionOperation } from '@kvorum/common';
import { KEEP_EXPIRY } from '@kvorum/common';
import type { Coverage } from '@kvorum/common/internal';
import { hasRule } from '@kvorum/common/internal';
import { keyBytes } from '../../calls/options/arguments.ts';
import { putStep } from './steps.ts';
import type { Assignment, RecordMove } from './entry-claims.ts';
import { EntryClaims } from './entry-claims.ts';
import { STAMP_TTL_MS } from '../indexes/entry-lifetime.ts';
import type { CheckedRead, RecordChange, WrittenRecord } from './entry-moves.ts';
import { readChange } from './entry-moves.ts';
import { canCover, claimPut, coverageOf, entryDelete, entryExpiry, entryPut, ttlMsOf } from '../indexes/entry-steps.ts';
import type { BucketIndexes } from '../indexes/bucket-indexes.ts';
import type { KeySource } from '../indexes/key-source.ts';
import { placeForWrite } from '../indexes/placed-index.ts';
import { hasMoved } from '../indexes/placements.ts';
import type { PrepareToAdd } from '../indexes/possible-holders.ts';
import { prepareToAdd } from '../indexes/possible-holders.ts';

/**
 * Returns all operations of the transaction, with the given ones at their positions. `source` serves the reads that
 * need no check.
 */
export async function withEntries(
  read: CheckedRead,
  source: KeySource,
  records: readonly WrittenRecord[],
  operations: readonly TransactionOperation[],
  prepare: PrepareToAdd = prepareToAdd,
): Promise<TransactionOperation[]> {
  const canKeep = hasRule(source.layout, 'keptCoverage');
  const changes = await Promise.all((await placeAll(source, records)).map((each) => readChange(read, each, canKeep)));
  const claims = movesByIndex(changes).map((moves) => new EntryClaims(read, source, moves).assign(prepare));
  const all = (await Promise.all(claims)).flat();
  const indexes = new Set(all.map(({ index }) => index));
  if ([...indexes].some((index) => hasMoved(source.context, index)))
    return withEntries(read, source, records, operations, prepare);
  const assignments = all.filter(({ index }) => index.placement.isOwn);
  const entryWrites = await Promise.all(assignments.map((assignment) => entryWritesOf(read, source, assignment)));
  const covering = assignments.filter(({ change }) => canCover(change.key));
  return [
    ...withCovers(operations, covering),
    ...changes.flatMap((change) => stampWritesOf(source, change)),
    ...all.flatMap(claimWritesOf),
    ...entryWrites.flat(),
    ...covering.flatMap(coverOfTouch),
  ];
}

async function placeAll({ context, options }: KeySource, records: readonly WrittenRecord[]): Promise<WrittenRecord[]> {
  const placed = new Map<BucketIndexes, BucketIndexes>();
  for (const { indexes } of records)
    if (!placed.has(indexes)) placed.set(indexes, await placeForWrite(context, indexes, options));
  return records.map((record) => ({ ...record, indexes: placed.get(record.indexes) as BucketIndexes }));
}

function claimWritesOf({ change, claims }: Assignment): TransactionOperation[] {
  return claims.map(({ entryKey, holder }) =>
    holder === undefined
      ? claimPut(entryKey, change.key)
      : { type: 'put', key: keyBytes(entryKey), value: holder, expiry: KEEP_EXPIRY },
  );
}

/** Several bucket objects may declare one index. */
function movesByIndex(changes: readonly RecordChange[]): RecordMove[][] {
  const byName = new Map<string, RecordMove[]>();
  for (const change of changes)
    for (const { index, from, to, isKept } of change.moves) {
      const { placement, marker, declaration } = index;
      const name = placement.isOwn ? marker : declaration;
      const moves = byName.get(name) ?? [];
      moves.push({ index, from, to, isKept, change });
      byName.set(name, moves);
    }
  return [...byName.values()];
}

/** Each put of a record carries the record's final entries. */
function withCovers(
  operations: readonly TransactionOperation[],
  assignments: readonly Assignment[],
): TransactionOperation[] {
  const covers = new Map<TransactionOperation, Coverage[]>();
  for (const assignment of assignments)
    for (const write of assignment.change.writes) covers.set(write, [...(covers.get(write) ?? []), listOf(assignment)]);
  return operations.map((each) =>
    each.type === 'put' && covers.has(each) ? { ...each, covers: covers.get(each) } : each,
  );
}

/** A touch has no put that could list the record's entries. */
function coverOfTouch(assignment: Assignment): TransactionOperation[] {
  const { indexes, key, isTouch, exists } = assignment.change;
  return isTouch && exists
    ? [{ type: 'cover', key: keyBytes(indexes.format.fullKey(key)), ...listOf(assignment) }]
    : [];
}

/** A duplicate lacks an entry, so it stays marked. */
function listOf({ index, held, to, isKept }: Assignment): Coverage {
  if (isKept) return { marker: keyBytes(index.marker), entries: [], isKept };
  const entryKeys = held.map(({ entryKey }) => entryKey);
  return { ...coverageOf(index, entryKeys), isPartial: held.length < to.size || undefined };
}

function stampWritesOf({ layout }: KeySource, change: RecordChange): TransactionOperation[] {
  const { indexes, key, existed, exists, isTouch } = change;
  if (!existed || (exists && !isTouch)) return [];
  const stamp = indexes.keys.stamp(layout, indexes.format.fullKey(key));
  return [exists ? putStep(stamp, '', { ttlMs: STAMP_TTL_MS }) : { type: 'delete', key: keyBytes(stamp) }];
}

async function entryWritesOf(
  read: CheckedRead,
  source: KeySource,
  { change, held, left }: Assignment,
): Promise<TransactionOperation[]> {
  const isCovered = canCover(change.key);
  const keeps = change.expiry.type === 'keep';
  const needsTtl = keeps && held.some(({ isOwn }) => !isOwn);
  const expiry = entryExpiry(needsTtl ? await readRecordTtlMs(read, source, change) : ttlMsOf(change.expiry));
  const expiryOf = (isOwn: boolean): Expiry => (keeps && isOwn ? KEEP_EXPIRY : expiry);
  return [
    ...left.map((entryKey) => entryDelete(keyBytes(entryKey), isCovered)),
    ...held.map(({ entryKey, isOwn }) => entryPut(keyBytes(entryKey), change.key, expiryOf(isOwn), isCovered)),
  ];
}

/** Reads the TTL that a record has left, so that the commit fails if `touch` or `persist` changes it. */
async function readRecordTtlMs(
  read: CheckedRead,
  source: KeySource,
  { indexes, key }: RecordChange,
): Promise<number | undefined> {
  const fullKey = indexes.format.fullKey(key);
  await read(indexes.keys.stamp(source.layout, fullKey));
  return source.ownTtlMsOf(fullKey);
}
