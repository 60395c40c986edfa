/**
 * Paces the copy of a split's preparation. The copy pauses between commits as a replica snapshot does. But flushes add
 * records ahead of its cursor, the history at least, so a copy with pauses might never reach the end. It therefore
 * _owes_ somewhat more than each flush writes, and pays that debt before the next flush. If the disk cannot do both,
 * the unflushed changes pile up, and writes slow down.
 *
 * State: the debt, and the end of the pauses so far.
 */
import type { Limits } from '@kvorum/common';
import { TransferPace } from '../../hosting/transfer/transfer-pace.ts';
import type { Copied } from './copy.ts';

/**
 * The size of a flush is an estimate, which leaves out previous values. A larger factor would delay the next flush,
 * which would grow and add still more debt.
 */
const OWED_PER_FLUSHED_BYTE = 1.25;

export class CopyPace {
  readonly #pauses: TransferPace;
  readonly #commitBytes: number;
  #owedBytes = 0;

  constructor(limits: Limits, commitBytes: number) {
    this.#pauses = new TransferPace(limits);
    this.#commitBytes = commitBytes;
  }

  /** Whether the copy owes a whole commit, which then precedes the next flush. */
  get isBehind(): boolean {
    return this.#owedBytes >= this.#commitBytes;
  }

  /** The copy owes enough to keep up with the flush, and to gain on it by up to one commit. */
  onFlush(bytes: number): void {
    this.#owedBytes += OWED_PER_FLUSHED_BYTE * bytes + Math.min(bytes, this.#commitBytes);
  }

  onIdle(): void {
    this.#owedBytes = 0;
  }

  /** Records a commit from `startMs` to `nowMs`, and returns how long to pause. An owed commit adds no pause. */
  pauseAfter({ readBytes, writtenBytes }: Copied, startMs: number, nowMs: number): number {
    const pacedBytes = this.isBehind ? 0 : writtenBytes;
    this.#owedBytes = Math.max(0, this.#owedBytes - readBytes);
    return this.#pauses.pauseAfter(pacedBytes, startMs, nowMs);
  }
}
