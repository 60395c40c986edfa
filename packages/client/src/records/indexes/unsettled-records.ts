/** Reads the records that servers have marked in an index, and finds those at a wanted position. */
import { isUtf8 } from 'node:buffer';
import type { GroupId, Versioned } from '@kvorum/common';
import { equalBytes, groupOfKey, groupsOfPrefix } from '@kvorum/common';
import type { IndexMark, IndexState } from '@kvorum/common/internal';
import { textDecoder } from '../../calls/boundary/results.ts';
import { keyBytes } from '../../calls/options/arguments.ts';
import type { KeySource } from './key-source.ts';
import type { Repair } from './repair-plan.ts';
import type { Positions, StoredIndex } from './stored-index.ts';

/** The most marked records that are read at once. */
const READS_AT_ONCE = 128;

/** The state of each group at the moment up to which its marks have been read. Unregistered groups are missing. */
export type States = ReadonlyMap<GroupId, IndexState>;

/** Selects the positions that a call is looking for. */
export type Wants = (entryKey: string, position: string) => boolean;

/** A record that had this position when it was read. Like an entry, it proves nothing. */
export interface Candidate {
  /** The key within the bucket. */
  readonly key: string;
  readonly entryKey: string;
  readonly position: string;
}

/** A record as it was read after its marks were. */
export class MarkedRecord {
  /** The key within the bucket. */
  readonly key: string;
  readonly stored: Versioned | undefined;
  readonly marks: readonly IndexMark[];
  /** The positions in the index that asked last. Another bucket object may have another function. */
  #cached: { readonly index: StoredIndex; readonly positions: Positions } | undefined;

  constructor(key: string, stored: Versioned | undefined, marks: readonly IndexMark[]) {
    this.key = key;
    this.stored = stored;
    this.marks = marks;
  }

  get bytes(): number {
    return this.key.length + (this.stored?.value.length ?? 0);
  }

  cachedPositionsIn(index: StoredIndex): Positions | undefined {
    return this.#cached?.index === index ? this.#cached.positions : undefined;
  }

  async positionsIn(index: StoredIndex): Promise<Positions> {
    // The codec may keep or change the bytes that it is given.
    const positions = await index.positionsOfStored(this.key, copyOf(this.stored));
    this.#cached = { index, positions };
    return positions;
  }
}

/** Whether an entry has caused the mark. Unlike the record's own mark, it outlives a write or removal of the record. */
export function isEntryMark({ changedKey, record }: IndexMark): boolean {
  return !equalBytes(changedKey, record);
}

function copyOf(stored: Versioned | undefined): Versioned | undefined {
  return stored && { ...stored, value: new Uint8Array(stored.value) };
}

export async function candidatesAmong(
  records: Iterable<MarkedRecord>,
  index: StoredIndex,
  wants: Wants,
): Promise<Candidate[]> {
  const candidates: Candidate[] = [];
  for (const record of records)
    for (const [entryKey, position] of record.cachedPositionsIn(index) ?? (await record.positionsIn(index)))
      if (wants(entryKey, position)) candidates.push({ key: record.key, entryKey, position });
  return candidates;
}

/** The number of the last mark of the registration `now` that was read when the group had the state `read`. */
export function lastMarkRead(read: IndexState | undefined, now: IndexState | undefined): number {
  return read !== undefined && read.since === now?.since ? read.newestMark : 0;
}

/**
 * Passes the records of all marks that are newer than `read` to `take`, in batches. Returns the states that it has
 * reached. Every record that is marked throughout the call is passed, or was marked at `read` already.
 */
export async function readMarkedSince(
  source: KeySource,
  index: StoredIndex,
  read: States,
  take: (records: MarkedRecord[]) => Promise<void>,
): Promise<States> {
  const passFrom = async (states: States): Promise<States> => {
    const reached = new Map<GroupId, IndexState>();
    for await (const records of markedSince(source, index, states, reached)) await take(records);
    return reached;
  };
  const first = await passFrom(read);
  // The repair of a duplicate replaces a mark in its entry's group with one in its own. A pass misses both if it reads
  // the second group before that, and the first group afterwards.
  const hasNewMarks = [...first].some(([group, state]) => state.newestMark > lastMarkRead(read.get(group), state));
  return first.size > 1 && hasNewMarks ? passFrom(first) : first;
}

/** Yields the repair of every record that is marked throughout the iteration, with the value that sizes its batch. */
export async function* markedRecords(
  source: KeySource,
  index: StoredIndex,
): AsyncGenerator<Repair & { readonly value: Uint8Array | undefined }, void, undefined> {
  for await (const records of markedSince(source, index, new Map(), new Map()))
    for (const { key, stored, marks } of records) yield { index, key, stored, marks, value: stored?.value };
}

/** Yields the batches of `readMarkedSince`, and adds the state of each finished group to `reached`. */
async function* markedSince(
  source: KeySource,
  index: StoredIndex,
  read: States,
  reached: Map<GroupId, IndexState>,
): AsyncGenerator<MarkedRecord[], void, undefined> {
  const marker = keyBytes(index.marker);
  const ask = (group: GroupId, after: number) =>
    source.query(group, { type: 'index-marks', key: marker, after }, 'index-marks');
  const firstPageOf = async (group: GroupId) => {
    const after = read.get(group)?.newestMark ?? 0;
    const page = await ask(group, after);
    return { group, first: after === lastMarkRead(read.get(group), page.state) ? page : await ask(group, 0) };
  };
  const pending: IndexMark[] = [];
  const flush = () => recordsOf(source, index, pending.splice(0));
  for (const { group, first } of await Promise.all(groupsOfPrefix(source.layout, marker).map(firstPageOf))) {
    let page = first;
    pending.push(...page.marks);
    while (page.next !== undefined) {
      // The marks that arrive meanwhile are only collected, which is faster than any writer. So the loop ends.
      if (page.next < (first.state?.newestMark ?? 0)) yield* flush();
      page = await ask(group, page.next);
      pending.push(...page.marks);
    }
    // A registration that has been renewed between two pages must be read again from its start.
    const state = page.state?.since === first.state?.since ? page.state : first.state;
    if (state !== undefined) reached.set(group, state);
  }
  yield* flush();
}

/**
 * Yields the records of the marks in batches. An absent one needs a repair only for the marks of its entries, which the
 * sweep may have passed while the record existed.
 */
export async function* recordsOf(
  source: KeySource,
  { format }: StoredIndex,
  marks: readonly IndexMark[],
): AsyncGenerator<MarkedRecord[], void, undefined> {
  const byKey = new Map<string, IndexMark[]>();
  for (const mark of marks) {
    const key = format.shortKey(textDecoder.decode(mark.record));
    // A plain writer can store keys that no bucket can name.
    if (key === '' || !isUtf8(mark.record)) continue;
    // Views of a reply would keep all of it in memory.
    const copy = { ...mark, record: new Uint8Array(mark.record), changedKey: new Uint8Array(mark.changedKey) };
    byKey.set(key, [...(byKey.get(key) ?? []), copy]);
  }
  const read = async ([key, itsMarks]: [string, IndexMark[]]): Promise<MarkedRecord[]> => {
    const [{ record }] = itsMarks as [IndexMark];
    const { found } = await source.query(groupOfKey(source.layout, record), { type: 'get', key: record }, 'value');
    return found !== undefined || itsMarks.some(isEntryMark) ? [new MarkedRecord(key, copyOf(found), itsMarks)] : [];
  };
  const all = [...byKey];
  for (let start = 0; start < all.length; start += READS_AT_ONCE)
    yield (await Promise.all(all.slice(start, start + READS_AT_ONCE).map(read))).flat();
}
