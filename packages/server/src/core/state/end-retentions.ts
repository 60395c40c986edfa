/**
 * Frees the pages of deleted collections for a purge, in bounded steps. Stateless.
 *
 * Invariants: the head goes first, so no revert links to a part of the pages; the owner or retention record goes last,
 * so a later step or a gateway finds the rest.
 */
import type { GroupId, KeyRange } from '@kvorum/common';
import { groupOfHash, keyHash, keysWith, mapKeyToBytes } from '@kvorum/common';
import type { Counts } from '@kvorum/common/internal';
import {
  ATTACHMENT_ID_BYTES,
  attachmentIdOf,
  decodeRetention,
  hasRule,
  hiddenKinds,
  keyOfId,
  linkOf,
  RETENTION_RECORDS,
} from '@kvorum/common/internal';
import { isInRange } from '../storage/key-order.ts';
import type { EntryHeader } from './batch.ts';
import type { Purge } from './history/segment.ts';
import type { IntentTable } from './intents/intent-table.ts';
import { keyLock } from './intents/lock-set.ts';
import type { KeyAndRecord } from './key-value/key-table.ts';
import { isInUse } from './key-value/retained-filter.ts';
import type { Keyspace } from './keyspace.ts';
import type { ApplyContext } from './state-machine.ts';
import { KEY_WORK_BYTES } from './state-machine.ts';

interface Holders {
  readonly group: GroupId;
  readonly discards: { readonly isSweeping: boolean };
  /** Undefined until the first split. */
  readonly counts: Counts | undefined;
  readonly keys: Keyspace;
  readonly intents: IntentTable;
}

export interface Step {
  readonly freed: readonly Uint8Array[];
  readonly workBytes: number;
  /** The key at which the next step begins; undefined after the last step. */
  readonly next: Uint8Array | undefined;
}

/** The work of one step. sweep-pace.ts says how many an entry takes. */
export const STEP_WORK_BYTES = 1024 * 1024;
export const OWNER_RECORDS: KeyRange = keysWith(mapKeyToBytes(hiddenKinds.owner));

/** The stored keys of ascending ranges, from a cursor that lies in one of them. */
export function* recordsFrom(keys: Keyspace, cursor: Uint8Array, ranges: readonly KeyRange[]): Iterable<KeyAndRecord> {
  const first = ranges.findIndex((range) => isInRange(range, cursor));
  for (const range of ranges.slice(first))
    yield* keys.inOrder(isInRange(range, cursor) ? { start: cursor, end: range.end } : range);
}

/**
 * Plans to free the deleted collections of purged keys. Owner records come first, because a gateway may turn one into a
 * retention record meanwhile. A step ends early at a key that an intent has locked, because a revert may be about to
 * commit. Throws `COLD`.
 */
export function planPurgeStep(
  holders: Holders,
  start: Uint8Array | undefined,
  purges: readonly Purge[],
  steps: number,
  { header }: ApplyContext,
): Step {
  const { keys, intents, discards } = holders;
  const freed: Uint8Array[] = [];
  let workBytes = 0;
  // Discarded pages may belong to the purged keys, so the purge waits until they are removed.
  if (start === undefined || header === undefined || discards.isSweeping) return { freed, workBytes, next: start };
  // A new leader may not know of the finalize yet. Its header then lacks the routing, which locates the owners.
  if (!hasRule(header, 'retainedPages')) return { freed, workBytes, next: start };
  const workBytesMax = steps * STEP_WORK_BYTES;
  const mustStopAt = (key: Uint8Array) => workBytes >= workBytesMax || intents.isLocked(keyLock(key));
  for (const record of recordsFrom(keys, start, [OWNER_RECORDS, RETENTION_RECORDS])) {
    const isOwnerRecord = isInRange(OWNER_RECORDS, record.key);
    if (workBytes >= workBytesMax) return { freed, workBytes, next: record.key };
    const pages = isOwnerRecord ? unlinkedPages(holders, record, purges, header) : retainedPages(keys, record, purges);
    if (pages !== undefined) {
      if (mustStopAt(record.key) || (isOwnerRecord && mustStopAt(record.value)))
        return { freed, workBytes, next: record.key };
      for (const { key, value } of pages) {
        if (mustStopAt(key)) return { freed, workBytes, next: record.key };
        freed.push(key);
        workBytes += KEY_WORK_BYTES + value.length;
      }
      freed.push(record.key);
    }
    workBytes += KEY_WORK_BYTES + record.value.length;
  }
  return { freed, workBytes, next: undefined };
}

/** Deletes the keys of a step at a revision of their own. */
export function applyStep(keys: Keyspace, { freed, workBytes }: Step, context: ApplyContext): void {
  context.workBytes += workBytes;
  if (freed.length === 0) return;
  const revision = context.nextRevision();
  for (const key of freed) keys.remove(key, 'delete', revision, context);
}

/** The pages to free with an owner record that no gateway has settled yet; undefined if the record stays. */
function unlinkedPages(
  { group, counts, keys }: Holders,
  { key, version, value: owner }: KeyAndRecord,
  purges: readonly Purge[],
  header: EntryHeader,
): Iterable<KeyAndRecord> | undefined {
  const id = attachmentIdOf(key);
  if (id === undefined || key.length !== hiddenKinds.owner.length + ATTACHMENT_ID_BYTES) return undefined;
  if (!purges.some((purge) => version < purge.revision && isInRange(purge, owner))) return undefined;
  // A restore may write pages before their key, and after a RENAME the key may be in another group.
  if (keys.restore.marker !== undefined || groupOfOwner(owner, counts, header) !== group) return undefined;
  const found = keys.get(owner);
  return found !== undefined && linkOf(found.value) === id ? undefined : pagesOf(keys, id);
}

/** An entry's header may be from before the cut, so its count holds only until the first split. */
function groupOfOwner(key: Uint8Array, counts: Counts | undefined, header: EntryHeader): GroupId {
  const hash = keyHash({ routing: header.ignoresTags === true ? 'key' : 'tag' }, key);
  return groupOfHash(hash, counts?.at(-1) ?? header.shares, counts?.slice(0, -1));
}

/** The pages to free with a retention record; undefined if the record stays. */
function retainedPages(
  keys: Keyspace,
  record: KeyAndRecord,
  purges: readonly Purge[],
): Iterable<KeyAndRecord> | undefined {
  const { id, owner } = decodeRetention(record);
  const purge = purges.findLast((each) => isInRange(each, owner));
  if (purge === undefined) return undefined;
  // A shorter id would name the pages of other collections too.
  if (id.length !== ATTACHMENT_ID_BYTES || isInUse(keys, id)) return [];
  if (record.version < purge.revision) return pagesOf(keys, id);
  // A gateway may retain an earlier deletion after the purge. It then writes only the record and the retained head.
  const [first = record, second = first] = pagesOf(keys, id);
  return second.version < purge.revision ? pagesOf(keys, id) : undefined;
}

function pagesOf(keys: Keyspace, id: string): Iterable<KeyAndRecord> {
  return keys.inOrder(keysWith(keyOfId('attachment', id)));
}
