/**
 * Bounds the values that the running transactions of a gateway hold. A value's size is unknown until it arrives, so a large transaction
 * that exceeds the budget drops what it has read, and starts again when the large ones before it have ended.
 *
 * State: the bytes that are held, and the end of that queue.
 */
import { KvorumError } from '@kvorum/common';
import { checkResultBytes } from '../resp/encode-reply.ts';

/** Reports the size of the reads so far. If it throws, the work must end with that error, and must not have written. */
export type Hold = (bytes: number) => void;

const SMALL_BYTES_MAX = 64 * 1024;
const EXCEEDED = new KvorumError('busy', 'large requests of other connections keep this node busy');

export class ReadBudget {
  readonly #bytesMax: number;
  #bytes = 0;
  #queue: Promise<unknown> = Promise.resolve();

  /** `bytesMax` bounds all transactions together, and also the one that has waited for its turn. */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Rejects with `busy` if the work has to wait beyond `deadlineMs`. */
  run<Result>(deadlineMs: number, work: (hold: Hold) => Promise<Result>): Promise<Result> {
    return this.#runWithin(this.#bytesMax, work).catch((cause: unknown) => {
      if (cause !== EXCEEDED) throw cause;
      const result = this.#queue.then(() =>
        performance.now() < deadlineMs ? this.#runWithin(Infinity, work) : Promise.reject(EXCEEDED),
      );
      this.#queue = result.then(ignore, ignore);
      return result;
    });
  }

  async #runWithin<Result>(bytesMax: number, work: (hold: Hold) => Promise<Result>): Promise<Result> {
    let own = 0;
    try {
      return await work((bytes) => {
        if (bytes <= own) return;
        checkResultBytes(bytes, this.#bytesMax);
        this.#bytes += bytes - own;
        own = bytes;
        if (own > SMALL_BYTES_MAX && this.#bytes > bytesMax) throw EXCEEDED;
      });
    } finally {
      this.#bytes -= own;
      // The reads that are still in flight count no more.
      own = Infinity;
    }
  }
}

function ignore(): void {
  return undefined;
}
