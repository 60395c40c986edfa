/**
 * The reads of table files by the event loop. While reads are fast they are synchronous. While they are slow, a read
 * within `Prefetch.attempt` is handed to a thread and throws `COLD`; the next attempt finds its bytes.
 *
 * State: the prefetches with loads that wait for a thread, the urgent ones first and then by age. That order lets only
 * a few prefetches hold memory at a time. Invariant: a file stays open while a thread reads it.
 */
import type { Counter } from '@kvorum/common';
import { COLD } from '../../core/storage/cold-read.ts';
import type { Prefetch } from '../../core/storage/storage-ports.ts';
import { ReadSpeed } from './read-speed.ts';
import type { Readers } from './reader-threads.ts';
import type { StorageFiles, StorageView } from './storage-files.ts';
import { timeDiskRead } from './time-disk-read.ts';

/** The most that a prefetch loads before its read is attempted again. By then the read may have all that it needs. */
const ROUND_BYTES_MAX = 4 * 1024 * 1024;
/** The size at which a prefetch stops loading. */
const HELD_BYTES_MAX = 32 * 1024 * 1024;

interface OpenFile {
  readonly path: string;
  readonly view: StorageView;
  /** The number of reads that threads have in flight. */
  reads: number;
  isClosed: boolean;
}

interface Load {
  readonly file: OpenFile;
  readonly position: number;
  readonly length: number;
  bytes?: Uint8Array | undefined;
}

/** The loads of one prefetch. */
class Loads {
  readonly rank: number;
  readonly onLoaded: () => void;
  readonly #byFile = new Map<OpenFile, Map<number, Load>>();
  /** The loads that no thread has been given yet. */
  readonly waiting: Load[] = [];
  /** The size of the loads that are waiting or in flight. */
  pendingBytes = 0;
  /** How many more bytes the prefetch may load. */
  roomBytes = HELD_BYTES_MAX;

  constructor(rank: number, onLoaded: () => void) {
    this.rank = rank;
    this.onLoaded = onLoaded;
  }

  find(file: OpenFile, position: number, length: number): Load | undefined {
    const load = this.#byFile.get(file)?.get(position);
    return load !== undefined && load.length >= length ? load : undefined;
  }

  add(load: Load): void {
    if (this.roomBytes <= 0 || this.pendingBytes >= ROUND_BYTES_MAX) return;
    const { file, position, length } = load;
    this.#byFile.set(file, (this.#byFile.get(file) ?? new Map<number, Load>()).set(position, load));
    this.waiting.push(load);
    this.pendingBytes += length;
    this.roomBytes -= length;
  }
}

export class DiskReads {
  readonly #readers: Readers;
  readonly #handedOff: Counter | undefined;
  readonly #speed: Pick<ReadSpeed, 'isSlow' | 'onRead'>;
  readonly #queue: Loads[] = [];
  /** The oldest first. */
  readonly #openFiles = new Set<OpenFile>();
  #longestReadMs = 0;
  #prefetches = 0;
  /** The loads of the prefetch whose read is running. */
  #loads: Loads | undefined;
  #mayWait = true;
  #isClosed = false;

  constructor(readers: Readers, handedOff?: Counter, speed: Pick<ReadSpeed, 'isSlow' | 'onRead'> = new ReadSpeed()) {
    this.#readers = readers;
    this.#handedOff = handedOff;
    this.#speed = speed;
  }

  get isSlow(): boolean {
    return this.#speed.isSlow;
  }

  get longestLoadMs(): number {
    return this.#readers.longestMs;
  }

  takeLongestReadMs(): number {
    const longestMs = this.#longestReadMs;
    this.#longestReadMs = 0;
    return longestMs;
  }

  /** Reads the newest file, which is the least likely to have been removed. A state without files reads in no time. */
  probeDisk(done: (durationMs: number) => void): void {
    const file = [...this.#openFiles].at(-1);
    const timed = file === undefined ? Promise.resolve(0) : timeDiskRead(file.path);
    void timed.then(done);
  }

  /** Wraps the files, so that their views read through this class. */
  over(files: StorageFiles): StorageFiles {
    const view = (name: string): StorageView =>
      this.#viewOf({ path: files.pathOf(name), view: files.view(name), reads: 0, isClosed: false });
    return { ...files, view };
  }

  prefetch(onLoaded: () => void, isUrgent: boolean): Prefetch {
    const loads = new Loads(isUrgent ? 0 : (this.#prefetches += 1), onLoaded);
    return {
      get isLoading() {
        return loads.pendingBytes > 0;
      },
      attempt: (read) => this.#attempt(loads, read),
      complete: (read) => this.#run(loads, true, read),
    };
  }

  /** No load completes afterwards. */
  close(): Promise<void> {
    this.#isClosed = true;
    this.#queue.length = 0;
    return this.#readers.close();
  }

  #viewOf(file: OpenFile): StorageView {
    this.#openFiles.add(file);
    return {
      read: (into, position) => this.#read(file, into, position),
      close: () => {
        file.isClosed = true;
        this.#openFiles.delete(file);
        if (file.reads === 0) file.view.close();
      },
    };
  }

  #read(file: OpenFile, into: Uint8Array, position: number): void {
    const { length } = into;
    const load = this.#loads?.find(file, position, length);
    if (load?.bytes !== undefined) return into.set(load.bytes.subarray(0, length));
    if (!this.#mayWait && this.isSlow) {
      if (load === undefined) this.#loads?.add({ file, position, length });
      throw COLD;
    }
    const startedMs = performance.now();
    file.view.read(into, position);
    this.#onRead(length, performance.now() - startedMs);
  }

  #onRead(bytes: number, durationMs: number): void {
    this.#longestReadMs = Math.max(this.#longestReadMs, durationMs);
    this.#speed.onRead(bytes, durationMs);
  }

  #attempt<T>(loads: Loads, read: () => T): T | undefined {
    try {
      return this.#run(loads, false, read);
    } catch (error) {
      if (error !== COLD) throw error;
    }
    if (loads.waiting.length > 0 && !this.#isClosed) {
      this.#queue.splice(this.#queue.findLastIndex(({ rank }) => rank <= loads.rank) + 1, 0, loads);
      this.#dispatch();
    }
    return undefined;
  }

  #run<T>(loads: Loads, mayWait: boolean, read: () => T): T {
    const [outerLoads, outerMayWait] = [this.#loads, this.#mayWait];
    this.#loads = loads;
    this.#mayWait = mayWait;
    try {
      return read();
    } finally {
      this.#loads = outerLoads;
      this.#mayWait = outerMayWait;
    }
  }

  #dispatch(): void {
    for (let [loads] = this.#queue; loads !== undefined && this.#readers.hasRoom; [loads] = this.#queue) {
      const load = loads.waiting.shift() as Load;
      if (loads.waiting.length === 0) this.#queue.shift();
      this.#start(loads, load);
    }
  }

  #start(loads: Loads, load: Load): void {
    const { file, position, length } = load;
    // A compaction has replaced the table since, and the next attempt reads the new one.
    if (file.isClosed) return this.#onLoaded(loads, load);
    file.reads += 1;
    this.#handedOff?.add(1);
    this.#readers.read(file.view, position, length, ({ bytes, durationMs }) => {
      file.reads -= 1;
      if (file.reads === 0 && file.isClosed) file.view.close();
      load.bytes = bytes;
      // With `roomBytes` at 0, the read is completed synchronously, which reports the error.
      if (bytes === undefined) loads.roomBytes = 0;
      this.#onRead(length, durationMs);
      this.#dispatch();
      this.#onLoaded(loads, load);
    });
  }

  #onLoaded(loads: Loads, { length }: Load): void {
    loads.pendingBytes -= length;
    if (loads.pendingBytes === 0 && !this.#isClosed) loads.onLoaded();
  }
}
