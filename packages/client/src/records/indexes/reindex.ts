/**
 * Implements `bucket.reindex()`, and the sweep that follows `clear()`.
 *
 * One scan of the records and one of the entries find where they differ, and plain reads confirm each suspect. Each
 * batch of repairs is then a transaction that reads them again, so it keeps the invariants of bucket-indexes.ts beside
 * writers and other runs.
 *
 * State: the counts and the duplicates of one run. Invariant: a run marks an index as built only if its marker has not
 * been dropped since before the run read the first record.
 */
import type { KeyLifetime, Versioned } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import { InvalidValueError } from '../buckets/invalid-value-error.ts';
import type { BucketIndexes } from './bucket-indexes.ts';
import { EntryDifferences } from './entry-differences.ts';
import { entryTtlMs, suitsRecord } from './entry-lifetime.ts';
import type { EntryTransaction } from './entry-writes.ts';
import { holderIn, readRecordTtlMs } from './entry-writes.ts';
import { LOWEST } from './index-encoding.ts';
import type { ReindexResult } from './indexes.ts';
import type { KeySource, ScannedKey } from './key-source.ts';
import { readLifetime } from './key-source.ts';
import { saysBuilt, setMarker } from './markers.ts';
import type { StoredIndex } from './stored-index.ts';
import type { IndexDuplicate } from './unique-violation-error.ts';
import { UniqueViolationError } from './unique-violation-error.ts';

/** The entries of one batch. Each needs up to four checks, and a transaction has a thousand. */
const BATCH_ENTRIES_MAX = 200;
/** The records of one batch, by size. A transaction looks at a bounded number of bytes. */
const BATCH_BYTES_MAX = 4 * 1024 * 1024;
const DUPLICATES_MAX = 1000;

export type Transact = <Result>(body: (tx: EntryTransaction) => Promise<Result>) => Promise<Result>;

/** A key in a batch. Its value counts against the batch's size. */
interface Item {
  readonly key: string;
  readonly value: Uint8Array | undefined;
}

/** A record whose entry needs a repair. */
interface Gap {
  readonly index: StoredIndex;
  readonly key: string;
}

/** Whether the entry with this key, for this record, may be missing or stale. */
type IsSuspect = (entryKey: string, holder: string) => boolean;

export class Reindex {
  readonly #source: KeySource;
  readonly #indexes: BucketIndexes;
  readonly #transact: Transact;
  readonly #duplicates: IndexDuplicate[] = [];
  /** The names of the indexes that have duplicates. */
  readonly #violated = new Set<string>();
  #records = 0;
  #written = 0;

  constructor(source: KeySource, indexes: BucketIndexes, transact: Transact) {
    this.#source = source;
    this.#indexes = indexes;
    this.#transact = transact;
  }

  async run(drop: readonly string[]): Promise<ReindexResult> {
    const { all, format } = this.#indexes;
    const markers = await Promise.all(all.map((index) => this.#begin(index)));
    const deleted = all.length > 0 ? await this.#reconcile() : 0;
    for (const [at, index] of all.entries())
      if (!this.#violated.has(index.name)) await this.#finish(index, markers[at]);
    const [first, ...others] = this.#duplicates;
    if (first !== undefined) {
      const remedy = "change or delete each record in this error's duplicates, and call reindex() again";
      throw new UniqueViolationError(format.name, [first, ...others], remedy);
    }
    return { records: this.#records, written: this.#written, deleted, dropped: await this.#dropUndeclared(drop) };
  }

  /** Deletes the stale entries of the declared indexes. Returns their number. */
  async sweep(isSuspect: IsSuspect = () => true): Promise<number> {
    let deleted = 0;
    for (const index of this.#indexes.all)
      for await (const suspects of batchesOf(this.#staleIn(index, isSuspect), BATCH_ENTRIES_MAX))
        deleted += await this.#transact(async (tx) => {
          const stale = await staleAmong(tx, index, suspects);
          for (const { key } of stale) tx.delete(key);
          return stale.length;
        });
    return deleted;
  }

  async *#staleIn(index: StoredIndex, isSuspect: IsSuspect): AsyncGenerator<Item, void, undefined> {
    for await (const entries of batchesOf(this.#entriesOf(index.marker), BATCH_ENTRIES_MAX)) {
      const suspects = entries.filter((entry) => isSuspect(entry.key, holderIn(entry)));
      yield* await staleAmong(this.#source, index, suspects);
    }
  }

  /** Repairs the entries. Returns the number of those that it has deleted. */
  async #reconcile(): Promise<number> {
    const { all, format } = this.#indexes;
    const differences = await this.#compare();
    const isSuspect: IsSuspect = (entryKey, holder) => differences.mayInclude(entryKey, holder);
    const deleted = differences.isEmpty ? 0 : await this.sweep(isSuspect);
    // Scans do not return TTLs, so each record is checked by itself if anything expires.
    const prefixes = [format.prefix, ...all.map(({ marker }) => marker)];
    const hasTtls = (await Promise.all(prefixes.map((prefix) => this.#source.mayExpire(prefix)))).includes(true);
    if (hasTtls || !differences.isEmpty) await this.#fill(isSuspect, hasTtls);
    return deleted;
  }

  async #compare(): Promise<EntryDifferences> {
    const { all, format } = this.#indexes;
    const differences = new EntryDifferences();
    for await (const stored of this.#source.records(format)) {
      this.#records += 1;
      const key = format.shortKey(stored.key);
      let invalid: InvalidValueError | undefined;
      for (const index of all) {
        const located = await index.locate(key, stored);
        if (located instanceof InvalidValueError) invalid ??= located;
        else if (located !== undefined) differences.toggle(located.entryKey, key);
      }
      if (invalid !== undefined) format.skip(invalid);
    }
    for (const { marker } of all)
      for await (const entry of this.#entriesOf(marker)) differences.toggle(entry.key, holderIn(entry));
    return differences;
  }

  async #begin(index: StoredIndex): Promise<Versioned | undefined> {
    return (await this.#source.get(index.marker)) ?? setMarker(this.#source, index, 0, 'building');
  }

  async #finish(index: StoredIndex, begun: Versioned | undefined): Promise<void> {
    const isBuilding = begun !== undefined && !saysBuilt(begun);
    const source = this.#source;
    const marker = await (isBuilding ? setMarker(source, index, begun.version, 'built') : source.get(index.marker));
    if (saysBuilt(marker)) return;
    const cause = `${index.title} was dropped meanwhile, by the option drop of another reindex()`;
    throw new KvorumError('conflict', `${cause}; call reindex() again if the index is still needed`);
  }

  async #fill(isSuspect: IsSuspect, hasTtls: boolean): Promise<void> {
    const { all, format } = this.#indexes;
    const size = Math.ceil(BATCH_ENTRIES_MAX / all.length);
    for await (const records of batchesOf(this.#source.records(format), size)) {
      const gaps = (await Promise.all(records.map((record) => this.#gapsOf(record, isSuspect, hasTtls)))).flat();
      if (gaps.length === 0) continue;
      const { written, duplicates } = await this.#transact((tx) => this.#repair(tx, gaps));
      this.#written += written;
      for (const { index } of duplicates) this.#violated.add(index);
      this.#duplicates.push(...duplicates.slice(0, DUPLICATES_MAX - this.#duplicates.length));
    }
  }

  async #gapsOf(stored: ScannedKey, isSuspect: IsSuspect, hasTtls: boolean): Promise<Gap[]> {
    const { all, format } = this.#indexes;
    const key = format.shortKey(stored.key);
    const ofRecord = hasTtls ? await this.#lifetimeOf(stored.key) : undefined;
    const recordTtlMs = ofRecord?.lease === undefined ? ofRecord?.expiresInMs : undefined;
    const gaps = all.map(async (index): Promise<Gap[]> => {
      const located = await index.locate(key, stored);
      if (located === undefined || located instanceof InvalidValueError) return [];
      const { entryKey } = located;
      const isMissing = isSuspect(entryKey, key) && !(await this.#hasEntry(entryKey, key));
      const needsRepair = isMissing || (hasTtls && !(await this.#hasSuitableTtl(entryKey, recordTtlMs)));
      return needsRepair ? [{ index, key }] : [];
    });
    return (await Promise.all(gaps)).flat();
  }

  async #hasEntry(entryKey: string, key: string): Promise<boolean> {
    const entry = await this.#source.get(entryKey);
    return entry !== undefined && holderIn(entry) === key;
  }

  async #hasSuitableTtl(entryKey: string, recordTtlMs: number | undefined): Promise<boolean> {
    const ofEntry = await this.#lifetimeOf(entryKey);
    return ofEntry !== undefined && suitsRecord(ofEntry.expiresInMs, recordTtlMs);
  }

  #lifetimeOf(key: string): Promise<KeyLifetime | undefined> {
    return readLifetime(this.#source.context, key, this.#source.options);
  }

  async #repair(
    tx: EntryTransaction,
    gaps: readonly Gap[],
  ): Promise<{ written: number; duplicates: IndexDuplicate[] }> {
    const wanted = await Promise.all(gaps.map((gap) => this.#wantedEntry(tx, gap)));
    const claims = new Map<string, string>();
    const duplicates: IndexDuplicate[] = [];
    for (const { index, key, entryKey, ttlMs, rival } of wanted.filter((entry) => entry !== undefined)) {
      const holder = rival ?? claims.get(entryKey);
      if (holder === undefined) {
        claims.set(entryKey, key);
        tx.put(entryKey, key, { ttlMs });
      } else {
        duplicates.push({ index: index.name, key, holder });
      }
    }
    return { written: claims.size, duplicates };
  }

  /** Returns undefined if the record has left the index since it was scanned. */
  async #wantedEntry(tx: EntryTransaction, { index, key }: Gap) {
    const { format } = this.#indexes;
    const located = await index.locate(key, await tx.get(format.fullKey(key)));
    if (located === undefined || located instanceof InvalidValueError) return undefined;
    const { entryKey } = located;
    const [recordTtlMs, entry] = await Promise.all([
      readRecordTtlMs(tx, this.#source, this.#indexes, key),
      index.isUnique ? tx.get(entryKey) : undefined,
    ]);
    const holder = entry === undefined ? key : holderIn(entry);
    const isTaken = holder !== key && (await index.belongsTo(entryKey, holder, await tx.get(format.fullKey(holder))));
    return { index, key, entryKey, ttlMs: entryTtlMs(recordTtlMs), rival: isTaken ? holder : undefined };
  }

  /** An index that has become unique, or has ceased to be, is stored twice under its name. */
  async #dropUndeclared(names: readonly string[]): Promise<string[]> {
    const { all, keys } = this.#indexes;
    const dropped = new Set<string>();
    for (const name of names)
      for (const marker of [keys.marker(name, true), keys.marker(name, false)]) {
        if (all.some((index) => index.marker === marker)) continue;
        const first = await this.#source.scan({ prefix: marker, likelyKeys: 1 }, 'keys').next();
        if (first.done === true) continue;
        await this.#drop(marker);
        dropped.add(name);
      }
    return [...dropped];
  }

  /** Deletes the marker first, so that look-ups fail. Stops if another program begins to build the index again. */
  async #drop(marker: string): Promise<void> {
    await this.#transact((tx) => Promise.resolve(tx.delete(marker)));
    for await (const entries of batchesOf(this.#entriesOf(marker), BATCH_ENTRIES_MAX)) {
      const isDropped = await this.#transact(async (tx) => {
        if ((await tx.get(marker)) !== undefined) return false;
        for (const { key } of entries) tx.delete(key);
        return true;
      });
      if (!isDropped) return;
    }
  }

  #entriesOf(marker: string): AsyncIterable<ScannedKey> {
    return this.#source.scan({ prefix: marker, from: marker + LOWEST });
  }
}

/** Returns those of the entries that exist and belong to no record, each with the value of the record that it names. */
async function staleAmong(
  reader: Pick<EntryTransaction, 'get'>,
  index: StoredIndex,
  entries: readonly Item[],
): Promise<Item[]> {
  const ifStale = async ({ key }: Item): Promise<Item[]> => {
    const entry = await reader.get(key);
    if (entry === undefined) return [];
    const record = await reader.get(index.format.fullKey(holderIn(entry)));
    return (await index.belongsTo(key, holderIn(entry), record)) ? [] : [{ key, value: record?.value }];
  };
  return (await Promise.all(entries.map(ifStale))).flat();
}

async function* batchesOf<Each extends Item>(
  items: AsyncIterable<Each>,
  size: number,
): AsyncGenerator<Each[], void, undefined> {
  let batch: Each[] = [];
  let bytes = 0;
  for await (const item of items) {
    batch.push(item);
    bytes += item.value?.length ?? 0;
    if (batch.length < size && bytes < BATCH_BYTES_MAX) continue;
    yield batch;
    batch = [];
    bytes = 0;
  }
  if (batch.length > 0) yield batch;
}
