/**
 * The items of a watch that its consumer has not taken yet.
 *
 * Invariant: once the buffer is full, it stays full until half of it has been taken, so that flow control does not
 * switch per item.
 */
import type { Change, GroupId } from '@kvorum/common';
import type { ResetReason } from './followed-group.ts';
import type { Trail } from './journal.ts';
import type { Run } from './run.ts';
import { ChangeItem } from './run.ts';

export type WatchStatus =
  | { readonly type: 'synced' | 'resumed' }
  | { readonly type: 'stale'; readonly groups: readonly GroupId[]; readonly ageMs: number }
  | { readonly type: 'reset'; readonly group: GroupId; readonly reason: ResetReason };

/** `trail` is the position after the item. */
type StatusItem = WatchStatus & { readonly trail: Trail };

export type WatchItem = ChangeItem | StatusItem;

/** The approximate memory of an item without its key and value. */
const ITEM_BYTES = 400;

export class WatchBuffer {
  readonly #bytesMax: number;
  #incoming: (Run | StatusItem)[] = [];
  /** The next items to take, in reverse order. */
  #outgoing: (Run | StatusItem)[] = [];
  #bytes = 0;
  #isFull = false;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get isEmpty(): boolean {
    return this.#bytes === 0;
  }

  get isFull(): boolean {
    return this.#isFull;
  }

  push(entry: Run | StatusItem): void {
    if (entry.type !== 'run') this.#bytes += ITEM_BYTES;
    else if (entry.next === entry.changes.length) return;
    else
      for (let at = entry.next; at < entry.changes.length; at += 1) this.#bytes += bytesOf(entry.changes[at] as Change);
    this.#incoming.push(entry);
    this.#isFull ||= this.#bytes >= this.#bytesMax;
  }

  take(): WatchItem | undefined {
    if (this.isEmpty) return undefined;
    if (this.#outgoing.length === 0) {
      const empty = this.#outgoing;
      this.#outgoing = this.#incoming.reverse();
      this.#incoming = empty;
    }
    const entry = this.#outgoing[this.#outgoing.length - 1] as Run | StatusItem;
    const item = entry.type === 'run' ? new ChangeItem(entry, entry.next++) : entry;
    if (entry.type !== 'run' || entry.next === entry.changes.length) this.#outgoing.pop();
    this.#bytes -= item.type === 'change' ? bytesOf(item.change) : ITEM_BYTES;
    this.#isFull &&= this.#bytes > this.#bytesMax / 2;
    return item;
  }

  clear(): void {
    this.#incoming = [];
    this.#outgoing = [];
    this.#bytes = 0;
    this.#isFull = false;
  }
}

/** The approximate memory of a change. */
export function bytesOf(change: Change): number {
  return ITEM_BYTES + change.key.length + (change.type === 'put' ? change.value.length : 0);
}
