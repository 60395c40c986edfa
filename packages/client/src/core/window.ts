/**
 * Bounds what a client has under way in one group. What is too much waits here, in order, where it costs nothing: in the queues of servers it would be
 * given up before its turn, and sent again, so that they do more and more for less and less.
 *
 * Invariant: something waits only while something else is under way.
 */
import type { Clock } from '@kvorum/common';
import type { ClientTimings } from './timings.ts';

/** What an operation counts for besides its command: a connection has a limit of unanswered operations, too. */
const OPERATION_BYTES = 768;

/** Of so many operations, whose commands weigh so much together. */
export function bytesInWindow(operations: number, weight: number): number {
  return operations * OPERATION_BYTES + weight;
}

/**
 * What waits in all groups together. What comes all at once may wait for as long as it can. Where more is asked for than can be done all the while,
 * to keep it all would take more time than the operations: there nothing more is taken while much waits.
 */
export class Backlog {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #timings: ClientTimings;
  #count = 0;
  /** Since when something has waited all the time. */
  #sinceMs = 0;

  constructor(clock: Pick<Clock, 'monotonicMs'>, timings: ClientTimings) {
    this.#clock = clock;
    this.#timings = timings;
  }

  /** `coming`: operations of this turn, which are in no window yet. */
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
  readonly #bytesMax: number;
  readonly #backlog: Backlog;
  #bytes = 0;
  #waiting: Waiting<Item>[] = [];
  /** Place of the first that waits. */
  #first = 0;
  #isLettingIn = false;

  constructor(bytesMax: number, backlog: Backlog) {
    this.#bytesMax = bytesMax;
    this.#backlog = backlog;
  }

  /** Whether the item is under way now; else it waits until `leave` lets it in. */
  enter(item: Item, bytes: number, operations = 1): boolean {
    if (this.#first === this.#waiting.length && this.#hasRoomFor(bytes)) {
      this.#bytes += bytes;
      return true;
    }
    this.#waiting.push({ item, bytes, operations });
    this.#backlog.add(operations);
    return false;
  }

  /** An item of that size is under way no more: `begin` is called with those that are now, and may call `leave` itself. */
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
    return this.#bytes === 0 || this.#bytes + bytes <= this.#bytesMax;
  }
}
