/**
 * The items of a watch that its consumer has not taken yet.
 *
 * Invariant: once the buffer is full, it stays full until half of it has been taken, so that flow control does not switch per item.
 */
import type { Change, GroupId } from '@kvorum/common';
import type { ResetReason } from './followed-group.ts';
import type { Trail } from './journal.ts';

export interface ChangeItem {
  readonly type: 'change';
  readonly group: GroupId;
  readonly change: Change;
  /** True for a key of the state, which is a put with the key's version as its revision. */
  readonly isState: boolean;
  /** True if the next item is a change of the same revision. */
  readonly hasMore: boolean;
  readonly trail: Trail;
}

export type WatchStatus =
  | { readonly type: 'synced' | 'resumed' }
  | { readonly type: 'stale'; readonly groups: readonly GroupId[]; readonly ageMs: number }
  | { readonly type: 'reset'; readonly group: GroupId; readonly reason: ResetReason };

/** `trail` is the position after the item. */
export type WatchItem = ChangeItem | (WatchStatus & { readonly trail: Trail });

/** The approximate memory of an item without its key and value. */
const ITEM_BYTES = 400;

export class WatchBuffer {
  readonly #bytesMax: number;
  #incoming: WatchItem[] = [];
  /** In reverse order. */
  #outgoing: WatchItem[] = [];
  #bytes = 0;
  #isFull = false;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get isEmpty(): boolean {
    return this.#bytes === 0;
  }

  get isFull(): boolean {
    return this.#isFull;
  }

  push(item: WatchItem): void {
    this.#incoming.push(item);
    this.#bytes += bytesOf(item);
    this.#isFull ||= this.#bytes >= this.#bytesMax;
  }

  take(): WatchItem | undefined {
    if (this.#outgoing.length === 0) {
      const empty = this.#outgoing;
      this.#outgoing = this.#incoming.reverse();
      this.#incoming = empty;
    }
    const item = this.#outgoing.pop();
    if (item !== undefined) this.#bytes -= bytesOf(item);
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

function bytesOf(item: WatchItem): number {
  if (item.type !== 'change') return ITEM_BYTES;
  const { change } = item;
  return ITEM_BYTES + change.key.length + (change.type === 'put' ? change.value.length : 0);
}
