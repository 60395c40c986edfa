/**
 * An LSM tree whose writes run on a worker thread (tree-thread.ts), while reads stay on the calling thread and use a
 * mirror.
 *
 * State: the thread, the mirror, and the calls in flight. Invariants: the mirror has a commit before the commit
 * resolves; the thread keeps the process alive only during a call; after the thread's death every call rejects with
 * ThreadDied.
 */
import type { Worker } from 'node:worker_threads';
import type { KeyRange } from '@kvorum/common';
import type { StateRecord, StateSnapshot } from '../../../core/index.ts';
import { RecordSpan, spansOf } from '../../../core/index.ts';
import { takeStorageThread } from '../../process/storage-thread.ts';
import type { Generations } from '../generations.ts';
import type { Garbage } from '../lsm-tree/garbage.ts';
import type { LsmTree, TreeOptions } from '../lsm-tree/lsm-tree.ts';
import type { ScrubStep, ValueLengths } from '../lsm-tree/scrub-version.ts';
import { Serial } from '../lsm-tree/serial.ts';
import type { PinnedVersion } from '../lsm-tree/tree-version.ts';
import type { StorageFiles } from '../storage-files.ts';
import { Channel } from './channel.ts';
import type { HostCalls, HostState, TreeCalls, TreeState } from './protocol.ts';
import { receivedError } from './sent-error.ts';
import type { RecordRun } from './staging.ts';
import { RecordSender } from './staging.ts';
import { ThreadDied } from './thread-died.ts';
import { TreeMirror } from './tree-mirror.ts';

/** The interface that `LsmTree` and `ThreadedTree` share. */
export type Tree = Omit<LsmTree, 'commitInOrder' | 'seeker' | 'survivingKeys'>;

export interface ThreadedTreeOptions extends Omit<TreeOptions, 'newId' | 'isObsolete' | 'onVersion'> {
  /** Compactions drop the records of other generations. The owner changes the map in place. */
  readonly generations: Generations;
  /** The size of dead buffers at which the thread collects its garbage. Default: V8 decides. */
  readonly garbageBytesMax?: number | undefined;
}

/**
 * The longest interval at which the two threads exchange the free space and the compaction state, while the tree's
 * thread works.
 */
const POLL_INTERVAL_MS = 100;

function startThread(): Worker {
  try {
    return takeStorageThread();
  } catch (error) {
    throw new ThreadDied(error);
  }
}

export class ThreadedTree implements Tree {
  readonly #worker = startThread();
  readonly #channel: Channel<TreeCalls, TreeState>;
  readonly #mirror: TreeMirror;
  readonly #sender = new RecordSender();
  readonly #commits = new Serial();
  /** Undefined while the tree's thread is idle. */
  #pollTimer: NodeJS.Timeout | undefined;
  readonly #calls = new Set<Promise<unknown>>();
  #isPolling = false;
  #phase: 'opening' | 'open' | 'ended' = 'opening';
  #closing: Promise<void> | undefined;

  private constructor(
    files: StorageFiles,
    { cacheBytesMax, generations, space, separatedBytesMin, onFailure, onDamage = onFailure }: ThreadedTreeOptions,
  ) {
    this.#mirror = new TreeMirror(files, cacheBytesMax, (id) => this.#channel.notify('release', id));
    const calls: HostCalls = {
      publish: (version) => {
        this.#startPolling();
        return this.#mirror.update(version);
      },
      measure: async () => {
        this.#startPolling();
        await space?.measure();
      },
      reportDamage: (error) => onDamage(receivedError(error)),
      fail: (error) => onFailure(receivedError(error)),
    };
    const state = (): HostState => ({
      generations,
      separatedBytesMin: separatedBytesMin?.() ?? Infinity,
      space: space && {
        reserveBytes: space.reserveBytes,
        headroomBytes: space.headroomBytes,
        scratchBytes: space.scratchBytes,
      },
    });
    this.#channel = new Channel(this.#worker, calls, state, {
      isCompacting: false,
      awaitsReaders: false,
      committedBytes: 0,
    });
    const onEnd = (reason: unknown): void => {
      const phase = this.#phase;
      if (phase === 'ended') return;
      this.#phase = 'ended';
      const error = new ThreadDied(reason);
      this.#channel.fail(error);
      if (phase === 'open') onFailure(error);
    };
    this.#worker.on('error', onEnd).on('exit', onEnd);
  }

  /**
   * The mirror reads through `files`; the thread opens the same directory. Rejects with CorruptRecord, NoRoom or
   * ThreadDied.
   */
  static async open(files: StorageFiles, options: ThreadedTreeOptions): Promise<ThreadedTree> {
    const tree = new ThreadedTree(files, options);
    try {
      await tree.#call(
        'open',
        files.pathOf(''),
        { memoryBytesMax: options.memoryBytesMax },
        options.garbageBytesMax ?? Infinity,
      );
    } catch (error) {
      await tree.#end();
      throw error;
    }
    tree.#phase = 'open';
    return tree;
  }

  get bytes(): number {
    return this.#mirror.version.bytes;
  }

  get isCompacting(): boolean {
    return this.#channel.remoteState.isCompacting;
  }

  get awaitsReaders(): boolean {
    return this.#channel.remoteState.awaitsReaders;
  }

  get committedBytes(): number {
    return this.#channel.remoteState.committedBytes;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#mirror.version.get(key);
  }

  snapshot(range: KeyRange, reverse: boolean): StateSnapshot {
    return this.#mirror.version.snapshot(range, reverse);
  }

  dropCaches(): void {
    this.#mirror.dropCaches();
  }

  pin(): PinnedVersion {
    return this.#mirror.version.pin();
  }

  commit(records: readonly StateRecord[]): Promise<void> {
    return this.#commits.run(() => this.#commit('commit', [{ records: spansOf(records) }]));
  }

  /** Commits sorted runs of records. The keys must ascend within each run, and from one run to the next. */
  commitInOrder(runs: readonly RecordRun[]): Promise<void> {
    return this.#commits.run(() => this.#commit('commitInOrder', runs));
  }

  /** Like `lookUpIn`, for keys that all lack this prefix. The thread does the reads. */
  lookUp(prefix: Uint8Array, keys: Uint8Array, bytesMax: number): Promise<Uint8Array> {
    // A message would carry the whole buffer of a view.
    return this.#call('lookUp', prefix, keys.slice(), bytesMax);
  }

  /** `onLive` gets only the keys. A closed tree counts as empty. */
  async estimateGarbage(onLive?: (record: RecordSpan, bytes: number) => void): Promise<Garbage> {
    if (this.#closing !== undefined) return { bytes: 0, tombstones: 0, tableBytes: 0 };
    const { garbage, live } = await this.#call('estimateGarbage');
    for (const { key, bytes } of live) onLive?.(new RecordSpan().moveTo(key, 0, key.length, key.length, false), bytes);
    return garbage;
  }

  async compact(liveBytes = this.bytes, garbageShareMax?: number, isThorough?: boolean): Promise<void> {
    if (this.#closing === undefined) await this.#call('compact', liveBytes, garbageShareMax, isThorough);
  }

  /** A closed tree counts as empty. */
  async scrub(from: Uint8Array, lengths?: ValueLengths): Promise<ScrubStep> {
    return this.#closing === undefined ? this.#call('scrub', from, lengths) : { bytes: 0, next: undefined };
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    await this.#commits.drained();
    try {
      if (this.#phase === 'open') await this.#call('close');
      await Promise.allSettled(this.#calls);
    } finally {
      await this.#end();
    }
  }

  async #end(): Promise<void> {
    this.#phase = 'ended';
    clearInterval(this.#pollTimer);
    this.#mirror.close();
    await this.#worker.terminate();
  }

  async #commit(call: 'commit' | 'commitInOrder', runs: readonly RecordRun[]): Promise<void> {
    await this.#call(call, await this.#sender.pack(runs, (blocks) => this.#call('stage', blocks)));
  }

  #startPolling(): void {
    if (this.#phase !== 'ended') this.#pollTimer ??= setInterval(() => this.#poll(), POLL_INTERVAL_MS).unref();
  }

  #poll(): void {
    if (this.#isPolling) return;
    if (this.#calls.size === 0 && !this.isCompacting) {
      clearInterval(this.#pollTimer);
      this.#pollTimer = undefined;
      return;
    }
    this.#isPolling = true;
    // A rejection means that the thread has died, which its `error` and `exit` listeners report.
    this.#channel.call('poll').then(
      () => (this.#isPolling = false),
      () => undefined,
    );
  }

  async #call<Name extends keyof TreeCalls>(
    name: Name,
    ...args: Parameters<TreeCalls[Name]>
  ): Promise<Awaited<ReturnType<TreeCalls[Name]>>> {
    const call = this.#channel.call(name, ...args);
    this.#calls.add(call);
    this.#startPolling();
    this.#worker.ref();
    try {
      return await call;
    } finally {
      this.#calls.delete(call);
      if (this.#calls.size === 0) this.#worker.unref();
    }
  }
}
