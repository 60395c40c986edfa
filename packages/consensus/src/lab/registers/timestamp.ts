/**
 * Unique timestamps: a counter, with the id of the issuing node as a tie-breaker (Lamport, "Time, Clocks, and the
 * Ordering of Events in a Distributed System", 1978). ABD calls them tags, Paxos ballots.
 */
import type { NodeId, Reader, Writer } from '@kvorum/common';
import { invariant } from '@kvorum/common/internal';

/** The counter and the node id, packed into one number that sorts as the pair does. 0 precedes all timestamps. */
export type Timestamp = number;

const NODES = 1024;

function counterOf(timestamp: Timestamp): number {
  return Math.floor(timestamp / NODES);
}

/** Formats a timestamp, such as "28.n1" for counter 28 of node 1. */
export function timestampText(timestamp: Timestamp): string {
  return `${counterOf(timestamp)}.n${nodeOf(timestamp)}`;
}

export function nodeOf(timestamp: Timestamp): NodeId {
  return timestamp % NODES;
}

/** The durable state of a clock: counters up to this one may have been used. */
export interface Reserved {
  readonly counter: number;
}

export const reservedCodec = {
  writeHardState: (writer: Writer, { counter }: Reserved): void => void writer.uint(counter),
  readHardState: (reader: Reader): Reserved => ({ counter: reader.uint() }),
};

/** How many counters one disk write reserves. A restart skips the unused ones. */
const RESERVED = 2 ** 20;
/**
 * The largest accepted jump of a counter. A counter this far above the highest known one is corrupt or foreign: a
 * counter grows only by one per write, and by one reservation per restart. Without this bound, a single message could
 * exhaust the range.
 */
const LEAP_MAX = 2 ** 32;

/** Applies the same plausibility bound to other counters, such as steps and versions. */
export function isNear(count: number, known: number): boolean {
  return count <= known + LEAP_MAX;
}

export class ReservingClock {
  readonly #self: NodeId;
  readonly #reserve: (reserved: Reserved) => number;
  #counter: number;
  #reserved: number;
  /** The receipt of the write with the latest reservation. A timestamp may be sent only once that write is on disk. */
  receipt = 0;

  /** `reserve` persists a reservation, and returns the receipt of that write. */
  constructor(self: NodeId, recovered: Reserved | undefined, reserve: (reserved: Reserved) => number) {
    invariant(self < NODES, `a timestamp has no room for node ${self}`);
    this.#self = self;
    this.#reserve = reserve;
    this.#reserved = recovered?.counter ?? 0;
    this.#counter = this.#reserved;
    // A new replica writes its hard state at once, so that the disk shows which protocol its records belong to.
    if (recovered === undefined) reserve({ counter: 0 });
  }

  /** Returns a timestamp above all that this member has issued or seen, skipping `lead` counters. */
  next(lead = 0): Timestamp {
    this.#counter += 1 + lead;
    if (this.#counter > this.#reserved) {
      this.#reserved = this.#counter + RESERVED;
      this.receipt = this.#reserve({ counter: this.#reserved });
    }
    return this.#counter * NODES + this.#self;
  }

  /**
   * Advances the clock to a received timestamp. Returns false, and changes nothing, if the timestamp is implausible.
   */
  see(timestamp: Timestamp): boolean {
    const counter = counterOf(timestamp);
    if (counter > this.#counter + LEAP_MAX) return false;
    this.#counter = Math.max(this.#counter, counter);
    return true;
  }
}
