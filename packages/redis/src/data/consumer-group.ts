/**
 * One consumer group, as a view of its records in the trees of a stream. The caller saves the stream after a change.
 *
 * Invariants: `pending` and `pendingByConsumer` hold the same entries, and the consumer of each exists.
 */
import type { Consumer, GroupRecord, PendingEntry } from './group-records.ts';
import {
  consumerKey,
  decodeConsumer,
  decodeGroup,
  decodeNameKey,
  decodePending,
  encodeConsumer,
  encodeGroup,
  encodePending,
  groupKey,
  nameKey,
  ownedKey,
  pendingKey,
} from './group-records.ts';
import type { Stream } from './stream.ts';
import { STREAM_ID_BYTES, ZERO_ID } from './stream.ts';
import type { Entry, Tree } from './tree.ts';

/** How far a group has read. */
export type Position = Pick<GroupRecord, 'lastDeliveredId' | 'entriesRead'>;

/** A selection of pending entries. Both ids are inclusive. */
export interface PendingRange {
  readonly minId?: string;
  readonly maxId?: string;
  readonly consumer?: Consumer | undefined;
}

const HIGHEST_ID = '\xff'.repeat(STREAM_ID_BYTES);

export class ConsumerGroup {
  readonly stream: Stream;
  readonly name: string;
  readonly #number: number;
  #position: Position;

  private constructor(stream: Stream, { name, number, ...position }: GroupRecord) {
    this.stream = stream;
    this.name = name;
    this.#number = number;
    this.#position = position;
  }

  static find(stream: Stream | undefined, name: string): ConsumerGroup | undefined {
    const key = groupKey(name);
    const value = stream?.directory.get(key);
    return stream === undefined || value === undefined
      ? undefined
      : new ConsumerGroup(stream, decodeGroup([key, value]));
  }

  /** Returns the groups in the order of their names. */
  static allOf(stream: Stream): ConsumerGroup[] {
    const records = stream.directory.slice(...ranksOf(stream.directory, groupKey(''), nameKey(0)));
    return records.map((record) => new ConsumerGroup(stream, decodeGroup(record)));
  }

  static create({ directory }: Stream, name: string, position: Position): void {
    const number = directory.size === 0 ? 1 : decodeNameKey(keyAt(directory, directory.size - 1)).group + 1;
    for (const record of encodeGroup({ name, number, ...position })) directory.put(...record);
  }

  get position(): Position {
    return this.#position;
  }

  moveTo(position: Position): void {
    this.#position = position;
    const [record] = encodeGroup({ name: this.name, number: this.#number, ...position });
    this.stream.directory.put(...record);
  }

  destroy(): void {
    const { directory } = this.stream;
    this.#clearPending();
    directory.deleteRanks(...this.#ranksIn(directory, consumerKey));
    directory.deleteRanks(...this.#ranksIn(directory, nameKey));
    directory.delete(groupKey(this.name));
  }

  get consumerCount(): number {
    const [start, end] = this.#ranksIn(this.stream.directory, consumerKey);
    return end - start;
  }

  /** Returns the consumers in the order of their names. */
  consumers(): (Consumer & { readonly pendingCount: number })[] {
    const { directory, pendingByConsumer } = this.stream;
    const consumers = directory.slice(...this.#ranksIn(directory, consumerKey)).map(decodeConsumer);
    pendingByConsumer.prefetch(consumers.flatMap((consumer) => this.#boundsOf({ consumer })));
    return consumers.map((consumer) => ({ ...consumer, pendingCount: this.countPending({ consumer }) }));
  }

  consumer(name: string): Consumer | undefined {
    const key = consumerKey(this.#number, name);
    const value = this.stream.directory.get(key);
    return value === undefined ? undefined : decodeConsumer([key, value]);
  }

  /** Records that the consumer was active, and creates it if needed. */
  touchConsumer(name: string, seenMs: number): Consumer {
    const known = this.consumer(name);
    const consumer = { name, number: known?.number ?? this.#highestConsumer() + 1, seenMs };
    const [record, nameRecord] = encodeConsumer(this.#number, consumer);
    this.stream.directory.put(...record);
    if (known === undefined) this.stream.directory.put(...nameRecord);
    return consumer;
  }

  /** Deletes the consumer with its pending entries, and returns their number. */
  deleteConsumer(consumer: Consumer): number {
    const { directory, pending, pendingByConsumer } = this.stream;
    const [start, end] = this.#ranksOf({ consumer });
    if (end - start === this.countPending()) this.#clearPending();
    else {
      deleteAll(
        pending,
        pendingByConsumer.slice(start, end).map((record) => pendingKey(this.#number, idOf(record))),
      );
      pendingByConsumer.deleteRanks(start, end);
    }
    for (const [key] of encodeConsumer(this.#number, consumer)) directory.delete(key);
    return end - start;
  }

  /** Returns the name of each entry's consumer. */
  ownersOf(entries: readonly PendingEntry[]): string[] {
    const keys = entries.map(({ consumer }) => nameKey(this.#number, consumer));
    this.stream.directory.prefetch(keys);
    return keys.map((key) => this.stream.directory.get(key) ?? '');
  }

  countPending(range: PendingRange = {}): number {
    const [start, end] = this.#ranksOf(range);
    return Math.max(0, end - start);
  }

  /** Returns up to `count` pending entries in the order of their ids, after skipping `offset`. */
  listPending(range: PendingRange, count: number, offset = 0): PendingEntry[] {
    const [start, end] = this.#ranksOf(range);
    const records = this.#treeOf(range).slice(start + offset, Math.min(end, start + offset + count));
    return range.consumer === undefined ? records.map(decodePending) : this.findPending(records.map(idOf));
  }

  /** Returns those of the entries that are pending. */
  findPending(ids: readonly string[]): PendingEntry[] {
    const keys = ids.map((id) => pendingKey(this.#number, id));
    this.stream.pending.prefetch(keys);
    return keys.flatMap((key) => {
      const value = this.stream.pending.get(key);
      return value === undefined ? [] : decodePending([key, value]);
    });
  }

  /** Records the first delivery of at least one entry. The ids must ascend. */
  deliver(ids: readonly string[], { number: consumer }: Consumer, deliveredMs: number): void {
    const delivery = { consumer, deliveredMs, deliveries: 1n };
    // XGROUP SETID and a forced XCLAIM can leave pending entries ahead of the group.
    if (this.countPending({ minId: ids[0] as string, maxId: ids.at(-1) as string }) > 0)
      return this.putPending(ids.map((id) => ({ id, ...delivery })));
    // The records differ only in the id that ends their keys.
    const [[prefix, value], [ownedPrefix]] = encodePending(this.#number, { id: '', ...delivery });
    this.stream.pending.putAll(ids.map((id) => [prefix + id, value]));
    this.stream.pendingByConsumer.putAll(ids.map((id) => [ownedPrefix + id, '']));
  }

  /** Adds or replaces pending entries. Their ids must differ. */
  putPending(entries: readonly PendingEntry[]): void {
    const { pending, pendingByConsumer } = this.stream;
    const before = new Set(this.findPending(entries.map(({ id }) => id)).map(this.#ownedKeyOf));
    const after = new Set(entries.map(this.#ownedKeyOf));
    const added = [...after].filter((key) => !before.has(key));
    const removed = [...before].filter((key) => !after.has(key));
    pendingByConsumer.prefetch([...added, ...removed]);
    for (const key of added) pendingByConsumer.put(key, '');
    deleteAll(pendingByConsumer, removed);
    for (const entry of entries) pending.put(...encodePending(this.#number, entry)[0]);
  }

  /** The entries must be pending, and their ids must differ. */
  deletePending(entries: readonly PendingEntry[]): void {
    deleteAll(this.stream.pendingByConsumer, entries.map(this.#ownedKeyOf));
    deleteAll(
      this.stream.pending,
      entries.map(({ id }) => pendingKey(this.#number, id)),
    );
  }

  readonly #ownedKeyOf = ({ consumer, id }: PendingEntry): string => ownedKey(this.#number, consumer, id);

  #clearPending(): void {
    const { pending, pendingByConsumer } = this.stream;
    pending.deleteRanks(...this.#ranksIn(pending, pendingKey));
    pendingByConsumer.deleteRanks(...this.#ranksIn(pendingByConsumer, ownedKey));
  }

  #highestConsumer(): number {
    const { directory } = this.stream;
    return decodeNameKey(keyAt(directory, directory.rankOf(nameKey(this.#number + 1)) - 1)).consumer;
  }

  /** Returns the ranks of this group's records of one kind. */
  #ranksIn(tree: Tree, firstKeyOf: (group: number) => string): Ranks {
    return ranksOf(tree, firstKeyOf(this.#number), firstKeyOf(this.#number + 1));
  }

  #ranksOf(range: PendingRange): Ranks {
    return ranksOf(this.#treeOf(range), ...this.#boundsOf(range));
  }

  #treeOf({ consumer }: PendingRange): Tree {
    return consumer === undefined ? this.stream.pending : this.stream.pendingByConsumer;
  }

  #boundsOf({ minId = ZERO_ID, maxId = HIGHEST_ID, consumer }: PendingRange): [start: string, end: string] {
    const prefix = consumer === undefined ? pendingKey(this.#number) : ownedKey(this.#number, consumer.number);
    return [prefix + minId, `${prefix}${maxId}\0`];
  }
}

/** Returns the time since a moment. It is never negative, although another node's clock may have given that moment. */
export function idleMsSince(momentMs: number, nowMs: number): number {
  return Math.max(0, nowMs - momentMs);
}

type Ranks = [start: number, end: number];

function ranksOf(tree: Tree, startKey: string, endKey: string): Ranks {
  tree.prefetch([startKey, endKey]);
  return [tree.rankOf(startKey), tree.rankOf(endKey)];
}

function keyAt(tree: Tree, rank: number): string {
  return (tree.slice(rank, rank + 1)[0] as Entry)[0];
}

function idOf([key]: Entry): string {
  return key.slice(-STREAM_ID_BYTES);
}

/** Deletes distinct keys that exist. Each run of neighbours takes one deletion. */
function deleteAll(tree: Tree, keys: readonly string[]): void {
  tree.prefetch(keys);
  const runs: Ranks[] = [];
  for (const rank of keys.map((key) => tree.rankOf(key)).sort((a, b) => a - b)) {
    const last = runs.at(-1);
    if (last?.[1] === rank) last[1] += 1;
    else runs.push([rank, rank + 1]);
  }
  for (const run of runs.reverse()) tree.deleteRanks(...run);
}
