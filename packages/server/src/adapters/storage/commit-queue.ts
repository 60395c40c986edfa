/**
 * Commits writes to a tree one at a time, in the order of submission. Writes that arrive while a commit is in flight
 * form the next commit. A commit that finds the disk full waits for space.
 */
import type { StateRecord } from '../../core/index.ts';
import type { DiskRoom } from './disk-room.ts';
import type { LsmTree } from './lsm-tree/lsm-tree.ts';

interface Write {
  readonly records: readonly StateRecord[];
  /** If present, this runs instead of committing `records`, and is not batched with other writes. */
  readonly commit?: () => Promise<void>;
  readonly done: () => void;
}

type Tree = Pick<LsmTree, 'commit' | 'close'>;

/** Work that every commit waits for. */
interface CommitHooks {
  before(): Promise<void>;
  after(): Promise<void>;
}

export class CommitQueue {
  readonly #tree: Tree;
  readonly #room: DiskRoom;
  readonly #onFailure: (error: Error) => void;
  readonly #hooks: CommitHooks | undefined;
  #waiting: Write[] = [];
  /** Whether a write is in flight. It stays true after a failure, so that nothing more is written. */
  #isBusy = false;
  #isAbandoned = false;
  #work: Promise<void> = Promise.resolve();

  constructor(tree: Tree, room: DiskRoom, onFailure: (error: Error) => void, hooks?: CommitHooks) {
    this.#hooks = hooks;
    this.#tree = tree;
    this.#room = room;
    this.#onFailure = onFailure;
  }

  add(records: readonly StateRecord[], done: () => void): void {
    this.#add({ records, done });
  }

  /** Runs `commit` as a batch of its own, and calls it again if it rejects with NoRoom. */
  addAlone(commit: () => Promise<void>, done: () => void): void {
    this.#add({ records: [], commit, done });
  }

  #add(write: Write): void {
    this.#waiting.push(write);
    if (this.#isBusy) return;
    this.#isBusy = true;
    this.#work = this.#writeAll();
  }

  /** Makes all further commits complete without being written, including one that waits for space. */
  abandon(): void {
    this.#isAbandoned = true;
  }

  /** Closes the tree once all submitted writes are done. */
  async close(): Promise<void> {
    await this.#work;
    await this.#tree.close();
  }

  async #writeAll(): Promise<void> {
    // Lets the other writes of this turn join the batch.
    await Promise.resolve();
    while (this.#waiting.length > 0) {
      const writes = this.#takeNext();
      const commit = writes[0]?.commit ?? (() => this.#tree.commit(writes.flatMap(({ records }) => records)));
      try {
        if (this.#hooks !== undefined) await this.#hooks.before();
        await this.#room.write(() => (this.#isAbandoned ? Promise.resolve() : commit()));
      } catch (error) {
        this.#onFailure(error as Error);
        return;
      }
      if (this.#hooks !== undefined) await this.#hooks.after();
      for (const { done } of writes) done();
    }
    this.#isBusy = false;
  }

  /** Takes either one write that must run alone, or all writes before the next such write. */
  #takeNext(): Write[] {
    const place = this.#waiting.findIndex(({ commit }) => commit !== undefined);
    return this.#waiting.splice(0, place < 0 ? this.#waiting.length : Math.max(1, place));
  }
}
