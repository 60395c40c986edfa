/**
 * Frees the pages of deleted collections for a purge, in bounded steps. Stateless.
 *
 * Invariants: the head goes first, so no revert links to a part of the pages; the owner or retention record goes last,
 * so a later step or a gateway finds the rest.
 */
import type { GroupId, KeyRange, Version, Versioned } from '@kvorum/common';
import { groupOfHash, keyHash } from '@kvorum/common';
import type { Counts } from '@kvorum/common/internal';
import { ATTACHMENT_ID_BYTES, decodeRetention, hasRule, linkOf, RETENTION_RECORDS } from '@kvorum/common/internal';
import { isInRange } from '../../storage/key-order.ts';
import type { EntryHeader } from '../batch.ts';
import type { ApplyContext } from '../state-machine.ts';
import { KEY_WORK_BYTES } from '../state-machine.ts';
import { Attachments, OWNER_RECORDS } from './attachments.ts';

type KeyAndRecord = { readonly key: Uint8Array } & Versioned;

/** What freeing pages needs of a group's keyspace. */
export interface StoredKeys {
  readonly restore: { readonly marker: unknown };
  get(key: Uint8Array): Versioned | undefined;
  isLocked(key: Uint8Array): boolean;
  inOrder(range: KeyRange): Iterable<KeyAndRecord>;
  remove(key: Uint8Array, cause: 'delete', revision: Version, context: ApplyContext): void;
}

/** A purge of a range of keys. */
type Purge = KeyRange & { readonly revision: Version };

interface Holders {
  readonly group: GroupId;
  readonly discards: { readonly isSweeping: boolean };
  /** Undefined until the first split. */
  readonly counts: Counts | undefined;
  readonly keys: StoredKeys;
}

export interface Step {
  readonly freed: readonly Uint8Array[];
  readonly workBytes: number;
  /** The key at which the next step begins; undefined after the last step. */
  readonly next: Uint8Array | undefined;
}

/** The work of one step. sweep-pace.ts says how many an entry takes. */
export const STEP_WORK_BYTES = 1024 * 1024;

/** The stored keys of ascending ranges, from a cursor that lies in one of them. */
export function* recordsFrom(
  keys: StoredKeys,
  cursor: Uint8Array,
  ranges: readonly KeyRange[],
): Iterable<KeyAndRecord> {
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
  const { keys, discards } = holders;
  const freed: Uint8Array[] = [];
  let workBytes = 0;
  // Discarded pages may belong to the purged keys, so the purge waits until they are removed.
  if (start === undefined || header === undefined || discards.isSweeping) return { freed, workBytes, next: start };
  // A new leader may not know of the finalize yet. Its header then lacks the routing, which locates the owners.
  if (!hasRule(header, 'retainedPages')) return { freed, workBytes, next: start };
  const workBytesMax = steps * STEP_WORK_BYTES;
  const mustStopAt = (key: Uint8Array) => workBytes >= workBytesMax || keys.isLocked(key);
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
export function applyStep(keys: StoredKeys, { freed, workBytes }: Step, context: ApplyContext): void {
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
  const pages = Attachments.ofOwnerRecord(key);
  if (pages === undefined) return undefined;
  if (!purges.some((purge) => version < purge.revision && isInRange(purge, owner))) return undefined;
  // A restore may write pages before their key, and after a RENAME the key may be in another group.
  if (keys.restore.marker !== undefined || groupOfOwner(owner, counts, header) !== group) return undefined;
  const found = keys.get(owner);
  return found !== undefined && linkOf(found.value) === pages.id ? undefined : keys.inOrder(pages.range);
}

/** An entry's header may be from before the cut, so its count holds only until the first split. */
function groupOfOwner(key: Uint8Array, counts: Counts | undefined, header: EntryHeader): GroupId {
  const hash = keyHash({ routing: header.ignoresTags === true ? 'key' : 'tag' }, key);
  return groupOfHash(hash, counts?.at(-1) ?? header.shares, counts?.slice(0, -1));
}

/** The pages to free with a retention record; undefined if the record stays. */
function retainedPages(
  keys: StoredKeys,
  record: KeyAndRecord,
  purges: readonly Purge[],
): Iterable<KeyAndRecord> | undefined {
  const { id, owner } = decodeRetention(record);
  const purge = purges.findLast((each) => isInRange(each, owner));
  if (purge === undefined) return undefined;
  const pages = new Attachments(id);
  // A shorter id would name the pages of other collections too.
  if (id.length !== ATTACHMENT_ID_BYTES || pages.isInUse(keys)) return [];
  if (record.version < purge.revision) return keys.inOrder(pages.range);
  // A gateway may retain an earlier deletion after the purge. It then writes only the record and the retained head.
  const [first = record, second = first] = keys.inOrder(pages.range);
  return second.version < purge.revision ? keys.inOrder(pages.range) : undefined;
}
