/**
 * Writes to a tree, one commit after the other in the order they were asked for; what is asked for while one is under way is the next one. One for
 * which there is no room waits until there is some.
 */
import type { StateRecord } from '../../core/index.ts';
import type { DiskRoom } from './disk-room.ts';
import type { LsmTree } from './lsm-tree/lsm-tree.ts';

interface Write {
  readonly records: readonly StateRecord[];
  /** Takes the place of the records, and is joined with no other write. */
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
  /** Also after a failure: nothing is written any more then. */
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

  /** Gives `commit` a turn of its own, and calls it again if it rejects with NoRoom. */
  addAlone(commit: () => Promise<void>, done: () => void): void {
    this.#add({ records: [], commit, done });
  }

  #add(write: Write): void {
    this.#waiting.push(write);
    if (this.#isBusy) return;
    this.#isBusy = true;
    this.#work = this.#writeAll();
  }

  /** From now on commits complete without being written, also one that waits for space. */
  abandon(): void {
    this.#isAbandoned = true;
  }

  /** Closes the tree once everything that was asked for is written. */
  async close(): Promise<void> {
    await this.#work;
    await this.#tree.close();
  }

  async #writeAll(): Promise<void> {
    // What is asked for in the same turn goes with it.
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

  /** One by itself, or all that come before the next such. */
  #takeNext(): Write[] {
    const place = this.#waiting.findIndex(({ commit }) => commit !== undefined);
    return this.#waiting.splice(0, place < 0 ? this.#waiting.length : Math.max(1, place));
  }
}
