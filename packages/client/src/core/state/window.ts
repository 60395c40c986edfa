/**
 * Bounds the bytes that a client has in flight to one group. The excess waits here, in order, where it costs nothing.
 * In a server's queue it would time out before it is served and be sent again, which leads to congestion collapse.
 *
 * Invariant: an item waits only while another is in flight.
 */
import type { Clock } from '@kvorum/common';
import type { ClientTimings } from '../timings.ts';

/**
 * The overhead that each operation counts besides its command, because a connection also limits the number of
 * unanswered operations.
 */
const OPERATION_BYTES = 768;

/** Returns the window space that `operations` operations take if their commands have this total `weight`. */
export function bytesInWindow(operations: number, weight: number): number {
  return operations * OPERATION_BYTES + weight;
}

/**
 * Counts the operations that wait in all windows. A burst may wait for as long as its deadlines allow. Under sustained
 * overload, queueing everything would cost more time than the operations themselves, so new ones are refused while the
 * backlog is large.
 */
export class Backlog {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #timings: ClientTimings;
  #count = 0;
  /** When the backlog last became non-empty. */
  #sinceMs = 0;

  constructor(clock: Pick<Clock, 'monotonicMs'>, timings: ClientTimings) {
    this.#clock = clock;
    this.#timings = timings;
  }

  /**
   * Whether new operations must be refused. `coming` is the number of operations of this turn, which are not in a
   * window yet.
   */
  isTooMuch(coming = 0): boolean {
    const { backlogMax, backlogMsMax } = this.#timings;
    if (this.#count === 0 || this.#count + coming <= backlogMax) return false;
    return this.#clock.monotonicMs() - this.#sinceMs > backlogMsMax;
  }

  add(operations: number): void {
    if (this.#count === 0) this.#sinceMs = this.#clock.monotonicMs();
    this.#count += operations;
  }

  remove(operations: number): void {
    this.#count -= operations;
  }
}

interface Waiting<Item> {
  readonly item: Item;
  readonly bytes: number;
  readonly operations: number;
}

export class Window<Item> {
  /** The limit, which falls when a split adds groups. */
  bytesMax: number;
  readonly #backlog: Backlog;
  #bytes = 0;
  #waiting: Waiting<Item>[] = [];
  /** The index of the first waiting item. */
  #first = 0;
  #isLettingIn = false;

  constructor(bytesMax: number, backlog: Backlog) {
    this.bytesMax = bytesMax;
    this.#backlog = backlog;
  }

  /** Returns true if the item may be sent now. Otherwise it waits until `leave` admits it. */
  enter(item: Item, bytes: number, operations = 1): boolean {
    if (this.#first === this.#waiting.length && this.#hasRoomFor(bytes)) {
      this.#bytes += bytes;
      return true;
    }
    this.#waiting.push({ item, bytes, operations });
    this.#backlog.add(operations);
    return false;
  }

  /**
   * Frees the space of a finished item, and calls `begin` for each waiting item that now fits. `begin` may call `leave`
   * itself.
   */
  leave(bytes: number, begin: (item: Item) => void): void {
    this.#bytes -= bytes;
    if (this.#isLettingIn) return;
    this.#isLettingIn = true;
    for (;;) {
      const next = this.#waiting[this.#first];
      if (next === undefined || !this.#hasRoomFor(next.bytes)) break;
      this.#first += 1;
      this.#bytes += next.bytes;
      this.#backlog.remove(next.operations);
      begin(next.item);
    }
    this.#isLettingIn = false;
    if (this.#first < this.#waiting.length / 2) return;
    this.#waiting = this.#waiting.slice(this.#first);
    this.#first = 0;
  }

  #hasRoomFor(bytes: number): boolean {
    return this.#bytes === 0 || this.#bytes + bytes <= this.bytesMax;
  }
}
