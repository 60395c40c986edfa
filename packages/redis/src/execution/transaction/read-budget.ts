/**
 * Bounds the values that the running transactions of a gateway hold. A value's size is unknown until it arrives, so a
 * large transaction that exceeds the budget drops what it has read, and starts again alone. The slot for running alone
 * is shared fairly among access tokens.
 *
 * State: the bytes that are held, and the transactions that wait.
 */
import { Gate } from '@kvorum/client/internal';
import { KvorumError } from '@kvorum/common';
import type { ClientAccount } from '@kvorum/common/internal';
import { RESULT_BYTES_MAX } from '../../limits.ts';
import { checkResultBytes } from '../../resp/encode-reply.ts';

/** Reports the size of the reads so far. If it throws, the work must end with that error, and must not have written. */
export type Hold = (bytes: number) => void;

/** `readsAtOnce` at the default budget. */
const READS_AT_ONCE = 512;
const SMALL_BYTES_MAX = 64 * 1024;
const EXCEEDED = new KvorumError('busy', 'large requests of other connections keep this node busy');

export class ReadBudget {
  readonly bytesMax: number;
  readonly #gate = new Gate(1, 'large requests');
  #heldBytes = 0;

  /** `bytesMax` bounds all transactions together, and also the one that starts again alone. */
  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  /**
   * How many reads a transaction may have in flight. Reads beyond the budget still arrive, and take memory until they
   * are garbage-collected.
   */
  get readsAtOnce(): number {
    return Math.ceil(READS_AT_ONCE * Math.min(1, this.bytesMax / RESULT_BYTES_MAX));
  }

  /** Runs the work within the budget. Rejects with `busy` if the work has to wait beyond `deadlineMs`. */
  run<Result>(account: ClientAccount, deadlineMs: number, work: (hold: Hold) => Promise<Result>): Promise<Result> {
    return this.#runWithin(this.bytesMax, work).catch((cause: unknown) => {
      if (cause !== EXCEEDED) throw cause;
      return this.#gate.run(account, deadlineMs - performance.now(), () => this.#runWithin(Infinity, work));
    });
  }

  async #runWithin<Result>(bytesMax: number, work: (hold: Hold) => Promise<Result>): Promise<Result> {
    let ownBytes = 0;
    try {
      return await work((bytes) => {
        if (bytes <= ownBytes) return;
        checkResultBytes(bytes, this.bytesMax);
        this.#heldBytes += bytes - ownBytes;
        ownBytes = bytes;
        if (ownBytes > SMALL_BYTES_MAX && this.#heldBytes > bytesMax) throw EXCEEDED;
      });
    } finally {
      this.#heldBytes -= ownBytes;
      // Reads that are still in flight no longer count against the budget.
      ownBytes = Infinity;
    }
  }
}
