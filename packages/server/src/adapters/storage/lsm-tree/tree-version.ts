/**
 * The tables of a tree at one moment, and the reads of them. A version never changes: each commit and compaction makes
 * a new one. Reads throw CorruptRecord, and may throw `COLD`; a snapshot that has thrown `COLD` can be read on.
 */
import type { KeyRange } from '@kvorum/common';
import { fnv1a, keysWith } from '@kvorum/common';
import type { StateSnapshot } from '../../../core/index.ts';
import type { Seeker } from '../../../core/storage/look-up.ts';
import type { Block } from './block.ts';
import type { DiskTable } from './disk-table.ts';
import { bytesOf } from './garbage.ts';
import type { SortedTable } from './sorted-table.ts';
import { REMOVED } from './sorted-table.ts';
import { TreeSnapshot } from './tree-snapshot.ts';
import type { ValueFiles } from './value-files.ts';
import { ValueReference } from './value-reference.ts';

export type PinnedVersion = Pick<TreeVersion, 'get' | 'snapshot' | 'recent'> & { close(): void };

export class TreeVersion {
  /** The records that are in no table on disk; the newest first. */
  readonly recent: readonly Block[];
  /** The tables on disk, the newest first. */
  readonly tables: readonly DiskTable[];
  /** `recent`, followed by `tables`. */
  readonly all: readonly SortedTable[];
  readonly values: ValueFiles;

  constructor(recent: readonly Block[], tables: readonly DiskTable[], values: ValueFiles) {
    this.recent = recent;
    this.tables = tables;
    this.all = [...recent, ...tables];
    this.values = values;
  }

  /** The space that all records and values take, garbage included. */
  get bytes(): number {
    return bytesOf(this.all) + this.values.bytes;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    const found = findIn(this.all, key);
    return found instanceof ValueReference ? this.values.get(found) : found;
  }

  /** Like `get`, for keys in ascending order that all lack this prefix. It bypasses the cache. */
  seeker(prefix: Uint8Array): Seeker {
    const range = keysWith(prefix);
    const cursors = this.tables.filter((table) => table.overlaps(range)).map((table) => table.cursor());
    return new TreeSeeker([...this.recent.filter(({ length }) => length > 0), ...cursors], this.values, prefix);
  }

  /** Keeps the files open until it is closed. */
  snapshot(range: KeyRange, reverse: boolean): StateSnapshot {
    return new TreeSnapshot(this.all, this.values, range, reverse, this.retain());
  }

  /** Like `snapshot`, for any number of reads. */
  pin(): PinnedVersion {
    return {
      get: (key) => this.get(key),
      snapshot: (range, reverse) => this.snapshot(range, reverse),
      recent: this.recent,
      close: this.retain(),
    };
  }

  /** Keeps the files open until the returned function is called. */
  retain(): () => void {
    const held = [...this.tables, this.values];
    for (const each of held) each.retain();
    return () => held.forEach((each) => each.release());
  }
}

class TreeSeeker implements Seeker {
  readonly #tables: readonly Pick<SortedTable, 'find'>[];
  readonly #values: ValueFiles;
  readonly #prefix: Uint8Array;
  /** For each length of a key, an array that begins with the prefix. Filling one is cheaper than creating a view. */
  readonly #keys: Uint8Array[] = [];
  #memory = new Uint8Array(0);

  constructor(tables: readonly Pick<SortedTable, 'find'>[], values: ValueFiles, prefix: Uint8Array) {
    this.#tables = tables;
    this.#values = values;
    this.#prefix = prefix;
  }

  seek(bytes: Uint8Array, start: number, end: number): Uint8Array | undefined {
    const key = (this.#keys[end - start] ??= this.#newKey(end - start));
    for (let at = start; at < end; at += 1) key[key.length - end + at] = bytes[at] as number;
    const found = findIn(this.#tables, key);
    if (!(found instanceof ValueReference)) return found;
    if (found.length > this.#memory.length) this.#memory = new Uint8Array(found.length);
    return this.#values.read(found, this.#memory.subarray(0, found.length));
  }

  #newKey(length: number): Uint8Array {
    const key = new Uint8Array(this.#prefix.length + length);
    key.set(this.#prefix);
    return key;
  }
}

function findIn(
  tables: readonly Pick<SortedTable, 'find'>[],
  key: Uint8Array,
): Uint8Array | ValueReference | undefined {
  const hash = fnv1a(key);
  for (const table of tables) {
    const found = table.find(key, hash);
    if (found !== undefined) return found === REMOVED ? undefined : found;
  }
  return undefined;
}
