/**
 * Tells whether reads come from the page cache or from the disk, which Node.js cannot ask the system.
 *
 * State: the debt, which is the time that recent reads took beyond what a handoff to a thread would have cost. Reads
 * are slow from when it passes a threshold until fast reads have repaid it.
 */
const HANDOFF_MS = 0.05;
/** A read rate that the page cache always exceeds. */
const BYTES_PER_MS = 500_000;
const THRESHOLD_MS = 5;
/** The cap on the debt, which a few hundred fast reads repay. */
const DEBT_MS_MAX = 20;
/** A busy machine suspends a process for some milliseconds at any point, so one such read is weak evidence. */
const SUSPENSION = { lastsMsMax: 30, countsMs: 1.5 };

export class ReadSpeed {
  isSlow = false;
  #debtMs = 0;

  onRead(bytes: number, durationMs: number): void {
    const excessMs = durationMs - HANDOFF_MS - bytes / BYTES_PER_MS;
    const countedMs = excessMs > SUSPENSION.lastsMsMax ? excessMs : Math.min(excessMs, SUSPENSION.countsMs);
    this.#debtMs = Math.max(0, Math.min(DEBT_MS_MAX, this.#debtMs + countedMs));
    this.isSlow = this.#debtMs > (this.isSlow ? 0 : THRESHOLD_MS);
  }
}
