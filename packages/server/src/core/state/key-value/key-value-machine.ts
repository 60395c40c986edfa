/**
 * The key-value state machine of a group: what each key has, in the storage and in what was applied since the last flush.
 * What the commands do is said by the table of commands in @kvorum/common.
 *
 * State: an overlay of changes in memory, and the one that is being flushed. Invariants: reads see every applied command; what the cache has of a key
 * that is in neither is what the storage has.
 */
import type {
  Answer,
  CommandCursor,
  CommandResult,
  GroupId,
  KeyRange,
  OrderedRecords,
  PageEntry,
  Query,
  Records,
  Version,
  Versioned,
} from '@kvorum/common';
import { answerQuery, applyCommand, bytesToMapKey, mapKeyToBytes } from '@kvorum/common';
import type { Flush } from '../../storage/record-span.ts';
import type { AppliedStateStorage, StateRecord } from '../../storage/storage-ports.ts';
import { CorruptRecord } from '../../storage/storage-ports.ts';
import type { StateMachine } from '../state-machine.ts';
import { MACHINE_RECORD } from '../state-machine.ts';
import { decodeKeyRecord } from './key-record.ts';
import type { Change } from './overlay.ts';
import { Overlay } from './overlay.ts';
import type { RecordCache } from './record-cache.ts';

/** Of the storage, how much is read at a time. */
const READ_BYTES = 16 * 1024;
/** What a change counts besides its key and value. */
const CHANGE_BYTES = 32;

export class KeyValueMachine implements StateMachine, Records {
  readonly #group: GroupId;
  readonly #storage: Pick<AppliedStateStorage, 'get' | 'snapshot'>;
  #overlay = new Overlay();
  /** What the flush under way writes; reads still need it. */
  #flushing: Overlay | undefined;
  #overlayBytes = 0;
  readonly #cache: RecordCache;
  /** Its name there; undefined until a query reads the storage. */
  #owner: number | undefined;
  /** Commands do without the cache: they change what they read, and their replies are kept. */
  readonly #ofQueries: OrderedRecords = {
    get: (key) => {
      const change = this.#changeOf(key);
      return change === undefined ? this.#cached(key) : change.found;
    },
    inOrder: (range, reverse) => this.#inOrder(range, reverse),
  };

  constructor(group: GroupId, storage: Pick<AppliedStateStorage, 'get' | 'snapshot'>, cache: RecordCache) {
    this.#cache = cache;
    this.#group = group;
    this.#storage = storage;
  }

  apply(command: CommandCursor, version: Version): CommandResult {
    if (command.type !== 'put') return applyCommand(this, command.decode(), version);
    // It reads nothing, and ends with its value: that stays where it is.
    const { bytes, keyStart, keyEnd, valueBytes, end } = command;
    this.#overlay.append(bytes, keyStart, keyEnd, version, bytes, end - valueBytes, end);
    this.#overlayBytes += keyEnd - keyStart + valueBytes + CHANGE_BYTES;
    return { type: 'written', version };
  }

  query(query: Query): Answer {
    return answerQuery(this.#ofQueries, query);
  }

  get unflushedBytes(): number {
    return this.#overlayBytes;
  }

  get(key: Uint8Array): Versioned | undefined {
    const change = this.#changeOf(key);
    return change === undefined ? this.#stored(key) : change.found;
  }

  #changeOf(key: Uint8Array): ReturnType<Overlay['get']> {
    return this.#overlay.get(key) ?? this.#flushing?.get(key);
  }

  #cached(key: Uint8Array): Versioned | undefined {
    this.#owner ??= this.#cache.newOwner();
    const cached = this.#cache.get(this.#owner, key);
    if (cached !== undefined) return cached;
    const stored = this.#stored(key);
    if (stored !== undefined) this.#cache.add(this.#owner, key, stored);
    return stored;
  }

  #stored(key: Uint8Array): Versioned | undefined {
    const record = this.#storage.get(this.#group, recordKey(key));
    return record && decodeKeyRecord(record);
  }

  *#inOrder(range: KeyRange, reverse: boolean): Iterable<{ readonly key: Uint8Array } & Versioned> {
    const { start, end } = range;
    // What was applied last takes the place of what is being flushed, and that of what is stored.
    const flushing = this.#flushing?.inOrder(start, end, reverse) ?? [];
    const changes = merged(this.#overlay.inOrder(start, end, reverse), flushing, reverse);
    for (const [name, found] of merged(changes, this.#storedIn(range, reverse), reverse)) {
      if (found !== undefined) yield { key: mapKeyToBytes(name), version: found.version, value: found.value };
    }
  }

  *#storedIn({ start, end }: KeyRange, reverse: boolean): Iterable<Change> {
    const range = { start: recordKey(start), end: end === undefined ? behindAllKeys : recordKey(end) };
    const snapshot = this.#storage.snapshot(this.#group, range, reverse);
    try {
      for (let part = snapshot.next(READ_BYTES); part.length > 0; part = snapshot.next(READ_BYTES)) {
        for (const { key, value } of part)
          if (value !== undefined) yield [bytesToMapKey(key.subarray(1)), decodeKeyRecord(value)];
      }
    } finally {
      snapshot.close();
    }
  }

  set(key: Uint8Array, version: Version, value: Uint8Array): void {
    this.#overlay.set(key, { version, value });
    this.#overlayBytes += key.length + value.length + CHANGE_BYTES;
  }

  remove(key: Uint8Array): void {
    this.#overlay.set(key, undefined);
    this.#overlayBytes += key.length + CHANGE_BYTES;
  }

  startFlush(): Flush {
    const flushing = this.#overlay;
    const owner = this.#owner;
    if (owner !== undefined) flushing.eachKey((bytes, start, end) => this.#cache.forget(owner, bytes, start, end));
    this.#flushing = flushing;
    this.#overlay = new Overlay();
    this.#overlayBytes = 0;
    return {
      records: { [Symbol.iterator]: () => flushing.records()[Symbol.iterator]() },
      flushed: () => (this.#flushing = undefined),
    };
  }

  entryOf({ key, value }: StateRecord): PageEntry {
    if (value === undefined) throw new CorruptRecord(`a key of group ${this.#group} has no record`);
    return { key: key.subarray(1), ...decodeKeyRecord(value) };
  }

  restore(): void {
    this.#owner = undefined;
    this.#overlay = new Overlay();
    this.#flushing = undefined;
    this.#overlayBytes = 0;
  }
}

/** Both in one order; where both have a name, the later one counts. */
function* merged(later: Iterable<Change>, earlier: Iterable<Change>, reverse: boolean): Iterable<Change> {
  const others = later[Symbol.iterator]();
  let other = others.next();
  for (const change of earlier) {
    const [name] = change;
    while (other.done !== true && (reverse ? other.value[0] > name : other.value[0] < name)) {
      yield other.value;
      other = others.next();
    }
    if (other.done !== true && other.value[0] === name) {
      yield other.value;
      other = others.next();
    } else yield change;
  }
  for (; other.done !== true; other = others.next()) yield other.value;
}

const behindAllKeys = Uint8Array.of(MACHINE_RECORD + 1);

function recordKey(key: Uint8Array): Uint8Array {
  const name = new Uint8Array(key.length + 1);
  name[0] = MACHINE_RECORD;
  name.set(key, 1);
  return name;
}
