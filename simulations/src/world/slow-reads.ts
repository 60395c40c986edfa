/**
 * The reads of the state by one incarnation of a node. While the disk reads slowly, a record outside a small cache is
 * cold: a prefetch loads it after a random delay, and any other reader waits for it on the event loop. Such a wait
 * takes no virtual time. Too many of them fail the run instead, with the stack of the reader.
 *
 * State: the cache and the loads in flight. Invariant: the cache evicts only when a load or a commit completes, so
 * never between a probe and its work.
 */
import type { GroupId } from '@kvorum/common';
import { bytesToMapKey } from '@kvorum/common';
import type { Prefetch } from '@kvorum/server/core/internal';
import { COLD, isReadOnDemand } from '@kvorum/server/core/internal';
import type { RandomStream } from './random-stream.ts';

export interface ReadFault {
  /** The duration of a load. A duration of seconds simulates a hung read. */
  readonly loadUs: readonly [min: number, max: number];
  readonly cachedRecordsMax: number;
  /** A prefetch that has loaded this many records is full. */
  readonly heldRecordsMax: number;
}

/** The process that reads. */
export interface Reader {
  readonly nowUs: () => number;
  /** Runs `done` later, unless the process is gone by then. */
  readonly later: (delayUs: number, done: () => void) => void;
}

interface ReadDisk {
  readonly readFault: ReadFault | undefined;
  readonly figures: { loads: number };
}

/** What one prefetch holds. */
interface Loads {
  readonly onLoaded: () => void;
  readonly asked: Set<string>;
  inFlight: number;
  isFull: boolean;
}

interface Load {
  readonly loads: Loads;
  readonly name: string;
  readonly startedUs: number;
}

/** Enough for the layout and the token table, which the node reads outside any prefetch. */
const WAITS_PER_TURN_MAX = 2;

export class SlowReads {
  readonly #disk: ReadDisk;
  readonly #reader: Reader;
  readonly #random: RandomStream;
  /** The names of the cached records, the least recently used first. */
  readonly #cache = new Set<string>();
  /** The oldest first. */
  readonly #inFlight = new Set<Load>();
  /** Each completes a probe of the disk. */
  readonly #probes = new Set<() => void>();
  #running: { readonly loads: Loads; readonly mayWait: boolean } | undefined;
  #waits = { atUs: 0, count: 0 };

  constructor(disk: ReadDisk, reader: Reader, random: RandomStream) {
    this.#disk = disk;
    this.#reader = reader;
    this.#random = random;
  }

  get longestLoadMs(): number {
    const [oldest] = this.#inFlight;
    return oldest === undefined ? 0 : (this.#reader.nowUs() - oldest.startedUs) / 1000;
  }

  prefetch(onLoaded: () => void): Prefetch {
    const loads: Loads = { onLoaded, asked: new Set(), inFlight: 0, isFull: false };
    return {
      get isLoading() {
        return loads.inFlight > 0;
      },
      attempt: (read) => {
        if (loads.inFlight > 0) throw new Error('a prefetch was attempted while it was loading');
        try {
          return this.#run(loads, false, read);
        } catch (error) {
          if (error !== COLD) throw error;
          return undefined;
        }
      },
      complete: (read) => this.#run(loads, true, read),
    };
  }

  /** Accounts for a read of these records, whose loads overlap. Throws `COLD` within an attempt. */
  read(group: GroupId, keys: readonly Uint8Array[]): void {
    const fault = this.#disk.readFault;
    if (fault === undefined) return;
    let isCold = false;
    for (const key of keys) {
      const name = nameOf(group, key);
      if (this.#cache.delete(name)) this.#cache.add(name);
      else if (this.#running?.mayWait === false) isCold = !this.#load(this.#running.loads, name, fault) || isCold;
      else if (this.#running?.loads.asked.has(name) !== true) this.#wait(name, key);
    }
    if (isCold) throw COLD;
  }

  /** Times a read that no cache serves. */
  probe(done: (durationMs: number) => void): void {
    const startedUs = this.#reader.nowUs();
    const complete = (): void => {
      if (this.#probes.delete(complete)) done((this.#reader.nowUs() - startedUs) / 1000);
    };
    this.#probes.add(complete);
    const fault = this.#disk.readFault;
    this.#reader.later(fault === undefined ? 0 : this.#random.int(...fault.loadUs), complete);
  }

  /** A record that was just written is cached. */
  onWritten(group: GroupId, key: Uint8Array): void {
    if (this.#disk.readFault !== undefined) this.#keep(nameOf(group, key));
  }

  /** Completes all loads and probes at once, because the fault has ended or changed. */
  hurry(): void {
    for (const load of this.#inFlight) this.#completeAfter(0, load);
    for (const complete of this.#probes) this.#reader.later(0, complete);
  }

  #run<T>(loads: Loads, mayWait: boolean, read: () => T): T {
    const outer = this.#running;
    this.#running = { loads, mayWait };
    try {
      return read();
    } finally {
      this.#running = outer;
    }
  }

  /**
   * Starts to load the record, unless the prefetch is full or has asked for it. Returns true if the prefetch holds it.
   */
  #load(loads: Loads, name: string, fault: ReadFault): boolean {
    if (loads.asked.has(name)) return ![...this.#inFlight].some((load) => load.loads === loads && load.name === name);
    loads.isFull ||= loads.asked.size >= fault.heldRecordsMax;
    if (loads.isFull) return false;
    const load = { loads, name, startedUs: this.#reader.nowUs() };
    loads.asked.add(name);
    loads.inFlight += 1;
    this.#inFlight.add(load);
    this.#disk.figures.loads += 1;
    this.#completeAfter(this.#random.int(...fault.loadUs), load);
    return false;
  }

  #completeAfter(delayUs: number, load: Load): void {
    this.#reader.later(delayUs, () => {
      // `hurry` may have completed the load already.
      if (!this.#inFlight.delete(load)) return;
      const { loads, name } = load;
      this.#keep(name);
      loads.inFlight -= 1;
      if (loads.inFlight === 0) loads.onLoaded();
    });
  }

  #keep(name: string): void {
    this.#cache.delete(name);
    this.#cache.add(name);
    for (const oldest of this.#cache) {
      if (this.#cache.size <= (this.#disk.readFault?.cachedRecordsMax ?? 0)) break;
      this.#cache.delete(oldest);
    }
  }

  /**
   * Accounts for a blocking read of a cold record, and throws if that is not allowed. A full prefetch may block, and so
   * may a replica for the records that it reads when it opens.
   */
  #wait(name: string, key: Uint8Array): void {
    this.#cache.add(name);
    if (this.#running?.loads.isFull === true) return;
    if (!isReadOnDemand({ key, value: undefined })) return;
    if (this.#running !== undefined)
      throw new Error('an entry waited for a record that its probe did not read; add the read to command-reads.ts');
    const atUs = this.#reader.nowUs();
    this.#waits = { atUs, count: this.#waits.atUs === atUs ? this.#waits.count + 1 : 1 };
    if (this.#waits.count > WAITS_PER_TURN_MAX)
      throw new Error(`one turn waited for ${this.#waits.count} records; read them through a Prefetcher`);
  }
}

function nameOf(group: GroupId, key: Uint8Array): string {
  return `${group} ${bytesToMapKey(key)}`;
}
