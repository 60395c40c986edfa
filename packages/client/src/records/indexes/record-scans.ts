/**
 * Scans a bucket's records for the calls that need an index which is not ready.
 *
 * State, per client and index: the searches that wait for the next scan.
 *
 * Invariants:
 * 1. A call relies only on a scan that began after the call did, so it finds each record that matches throughout.
 * 2. A shared scan finds a holder of each unique value that some record has at every instant. It reads a cluster
 *    snapshot for that, unless the bucket is small and nobody stores a record meanwhile: a snapshot pauses all writers.
 * 3. One shared scan runs at a time. It stops when its calls have given up.
 */
import { KvorumError } from '@kvorum/common';
import type { ClientContext } from '../../calls/context.ts';
import { isLostSnapshot } from '../../core/procedures/snapshot-read.ts';
import { lacksRoom } from './background-builds.ts';
import { IndexMemory } from './index-memory.ts';
import type { FoundKey } from './key-source.ts';
import { KeySource } from './key-source.ts';
import { readIfQuiet } from './quiet-records.ts';
import type { RecordSearch } from './record-search.ts';
import { describeNoRoom } from './registration.ts';
import { awaitShared } from './shared-work.ts';
import type { Positions, StoredIndex } from './stored-index.ts';

interface Scan {
  /** The searches that still wait, each with the timeout of its call. */
  readonly searches: Map<RecordSearch, number>;
  readonly done: Promise<void>;
}

const queues = new IndexMemory((context) => new ScanQueue(context));

/** Shows every record to the search. Rejects with `index-not-built` if that exceeds the call's timeout. */
export async function scanRecords(source: KeySource, search: RecordSearch): Promise<void> {
  const { context, options } = source;
  const { index } = search;
  const timeoutMs = context.timeoutOf(options);
  const isLinearizable =
    source.readsFromLeaders || (options.level === 'linearizable:any' && options.fallback !== 'weaker');
  const { searches, done } = isLinearizable ? queues.of(context, index).next(index) : ownScan(source, index);
  searches.set(search, timeoutMs);
  try {
    await awaitShared(context, done, { signal: options.signal, timeoutMs }, () => tooSlow(context, index));
  } finally {
    searches.delete(search);
  }
}

class ScanQueue {
  readonly #context: ClientContext;
  #next: Scan | undefined;
  /** Resolves when the latest scan has ended. Never rejects. */
  #ended: Promise<unknown> = Promise.resolve();

  constructor(context: ClientContext) {
    this.#context = context;
  }

  /** Returns the scan that has not begun yet. */
  next(index: StoredIndex): Scan {
    if (this.#next !== undefined) return this.#next;
    const searches: Scan['searches'] = new Map();
    const done = this.#ended.then(() => this.#run(index, searches));
    this.#ended = done.catch(() => undefined);
    this.#next = { searches, done };
    return this.#next;
  }

  async #run(index: StoredIndex, searches: Scan['searches']): Promise<void> {
    this.#next = undefined;
    if (searches.size === 0) return;
    const timeoutMs = [...searches.values()].reduce((max, each) => Math.max(max, each), this.#context.timeoutMs);
    const context = this.#context;
    if (![...searches.keys()].some((search) => search.isForUniqueValues))
      return showRecords(await KeySource.open(context, { timeoutMs }), index, searches);
    const records = await KeySource.use(context, { timeoutMs }, (source) => readIfQuiet(source, index.format));
    if (records === undefined) return this.#showSnapshot(index, searches, timeoutMs);
    for (const stored of records) await showRecord(stored, index, searches);
  }

  /** Starts again if a node's failure ends the snapshot, or if the cluster was too unsteady to take one. */
  async #showSnapshot(index: StoredIndex, searches: Scan['searches'], timeoutMs: number): Promise<void> {
    while (searches.size > 0) {
      let source: KeySource | undefined;
      try {
        source = await KeySource.open(this.#context, { timeoutMs, snapshot: true });
        return await showRecords(source, index, searches);
      } catch (error) {
        if (!isLostSnapshot(error) && !(error instanceof KvorumError && error.code === 'conflict')) throw error;
        for (const search of searches.keys()) search.restart();
      } finally {
        source?.release();
      }
    }
  }
}

/** A call at a weaker level, or at a snapshot, cannot use what the leaders hold now. */
function ownScan(source: KeySource, index: StoredIndex): Scan {
  const searches: Scan['searches'] = new Map();
  return { searches, done: showRecords(source, index, searches) };
}

async function showRecords(source: KeySource, index: StoredIndex, searches: Scan['searches']): Promise<void> {
  for await (const stored of source.records(index.format)) {
    if (searches.size === 0) return;
    source.keepAlive();
    await showRecord(stored, index, searches);
  }
}

async function showRecord(stored: FoundKey, { format }: StoredIndex, searches: Scan['searches']): Promise<void> {
  const key = format.shortKey(stored.key);
  // Each bucket object has its own function.
  const positionsByIndex = new Map<StoredIndex, Positions>();
  for (const search of searches.keys()) {
    const { index } = search;
    // The codec may keep or change the bytes that it is given.
    const positions =
      positionsByIndex.get(index) ??
      (await index.positionsOfStored(key, { version: stored.version, value: new Uint8Array(stored.value) }));
    positionsByIndex.set(index, positions);
    search.consider(key, positions, stored);
  }
}

function tooSlow(context: ClientContext, index: StoredIndex): KvorumError {
  const effect = 'the deadline passed during a scan of the records';
  if (lacksRoom(context, index))
    return new KvorumError('index-not-built', `${effect}, because ${describeNoRoom(index)}`, { reason: 'table-full' });
  const remedy = "try again later, allow more time, or await the bucket's reindex() in a client that may write";
  return new KvorumError('index-not-built', `${effect}, because ${index.title} is not ready yet; ${remedy}`);
}
