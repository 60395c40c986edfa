/**
 * An index of one group's records in the write-ahead log, by segment. It holds only references to the entries, which
 * the group's replica has in memory anyway.
 *
 * State: the group's head, and its entries as parts in log order, each part within one segment. Invariant: entries
 * below `compactedIndex` are not kept.
 */
import type { GroupId } from '@kvorum/common';
import { Log } from '@kvorum/consensus';
import type { LogRecord } from './log-record.ts';
import { joinAppends } from './log-record.ts';
import type { StoredLog } from './storage-ports.ts';

interface Part {
  readonly segment: number;
  readonly log: Log;
}

export class GroupLog {
  readonly #group: GroupId;
  #hardState: Uint8Array | undefined;
  #compactedIndex = 0;
  /** The segment in which the head was last written. */
  #headSegment = 0;
  readonly #parts: Part[] = [];

  constructor(group: GroupId) {
    this.#group = group;
  }

  get hardState(): Uint8Array | undefined {
    return this.#hardState;
  }

  get compactedIndex(): number {
    return this.#compactedIndex;
  }

  /** The position of the next entry. */
  get length(): number {
    return this.#parts.at(-1)?.log.length ?? this.#compactedIndex;
  }

  /** The size of the entries. */
  get bytes(): number {
    return this.#parts.reduce((sum, { log }) => sum + log.bytes, 0);
  }

  /** The oldest segment that this group still needs. */
  get oldestSegment(): number {
    return this.#parts.reduce((oldest, { segment }) => Math.min(oldest, segment), this.#headSegment);
  }

  /** The size of the group's entries in that segment. */
  get oldestBytes(): number {
    const { oldestSegment } = this;
    return this.#parts.reduce((sum, { segment, log }) => (segment === oldestSegment ? sum + log.bytes : sum), 0);
  }

  /** Throws CorruptRecord when entries are missing. */
  read(): StoredLog {
    const parts = this.#parts.map(({ log }) => ({
      from: log.compactedIndex,
      entries: log.slice(log.compactedIndex, log.length),
    }));
    const entries = joinAppends(this.#compactedIndex, parts, `the log of group ${this.#group}`);
    return { hardState: this.#hardState, compactedIndex: this.#compactedIndex, entries };
  }

  /** Updates the index with a record that was written to the segment. */
  apply({ hardState, compactedIndex, kind, from, entries }: LogRecord, segment: number): void {
    this.#hardState = hardState;
    this.#compactedIndex = compactedIndex;
    this.#headSegment = segment;
    if (kind === 'copy') this.#copied(from, entries, segment);
    else this.#append(from, entries, segment);
    while ((this.#parts[0]?.log.length ?? Infinity) <= compactedIndex) this.#parts.shift();
    const first = this.#parts[0]?.log;
    if (first !== undefined && first.compactedIndex < compactedIndex) first.compact(compactedIndex);
  }

  #append(from: number, entries: LogRecord['entries'], segment: number): void {
    while ((this.#parts.at(-1)?.log.compactedIndex ?? -1) >= from) this.#parts.pop();
    let last = this.#parts.at(-1);
    if (last !== undefined && last.log.length > from) last.log.truncate(from);
    if (entries.length === 0) return;
    if (last?.segment !== segment || last.log.length !== from) {
      last = { segment, log: new Log(from, []) };
      this.#parts.push(last);
    }
    last.log.append(entries);
  }

  /**
   * Moves copied entries to their new segment. They may be missing from the index, if their old segment has already
   * been deleted.
   */
  #copied(from: number, entries: LogRecord['entries'], segment: number): void {
    const later = this.#parts.findIndex(({ log }) => log.compactedIndex >= from);
    const place = later < 0 ? this.#parts.length : later;
    const copied = this.#parts[place]?.log;
    if (copied?.compactedIndex === from) {
      copied.compact(from + entries.length);
      if (copied.length === copied.compactedIndex) this.#parts.splice(place, 1);
    }
    const before = this.#parts[place - 1];
    if (before?.segment === segment && before.log.length === from) before.log.append(entries);
    else this.#parts.splice(place, 0, { segment, log: new Log(from, entries) });
  }

  /**
   * The next record to rewrite so that this group no longer needs the segment: about `bytesMax` of its entries, but at
   * least one, or else the head. Undefined if nothing is left.
   */
  copyOf(segment: number, bytesMax: number): LogRecord | undefined {
    const log = this.#parts.find((part) => part.segment === segment)?.log;
    if (log === undefined && this.#headSegment !== segment) return undefined;
    // A spread would make a short-lived hidden class, and V8 would compile the WAL's path again after each full
    // collection.
    return {
      group: this.#group,
      hardState: this.#hardState,
      compactedIndex: this.#compactedIndex,
      kind: log === undefined ? 'append' : 'copy',
      from: log?.compactedIndex ?? this.length,
      entries: log?.chunk(log.compactedIndex, bytesMax) ?? [],
    };
  }
}
