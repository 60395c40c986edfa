/**
 * Decides whether a backup waits for a snapshot that it cannot read, or starts over with the nodes that work.
 *
 * It waits for as long as it had read before the outage, since starting over would cost that much. While the client
 * reaches no node, starting over cannot help, so that time does not count. Stalls in close succession are one outage,
 * so a backup also leaves a node that answers only now and then.
 *
 * State: the start and the last stall of the latest outage.
 */
import type { Contact } from './snapshot-attachment.ts';

/** Nodes keep an unread snapshot for this long. */
const WAIT_MS_MAX = 60_000;
/** The shortest wait of the first attempt. It grows with each attempt, in case all nodes are equally bad. */
const WAIT_MS_MIN = 3000;
/** A read that fails for less than this, as over a reconnect, has not stalled. */
const STALL_MS = 1000;
/** An outage is over after this long without a stall. */
const CALM_MS = 10_000;

export class BackupPatience {
  readonly #openedMs: number;
  readonly #waitMsMin: number;
  #outageStartMs = 0;
  #lastStallMs = -Infinity;

  /** Attempts are numbered from 1. */
  constructor(openedMs: number, attempt: number) {
    this.#openedMs = openedMs;
    this.#waitMsMin = attempt * WAIT_MS_MIN;
  }

  /** Whether to repeat a read that began at `startMs`, and has just failed. */
  allowsRetry(startMs: number, nowMs: number, contact: Contact): boolean {
    if (nowMs - startMs < STALL_MS) return true;
    if (nowMs - startMs >= WAIT_MS_MAX) return false;
    if (contact === 'isolated' || nowMs - this.#lastStallMs > CALM_MS) this.#outageStartMs = nowMs;
    this.#lastStallMs = nowMs;
    const waitMs = Math.min(Math.max(this.#waitMsMin, this.#outageStartMs - this.#openedMs), WAIT_MS_MAX);
    return contact !== 'answered' || nowMs - this.#outageStartMs < waitMs;
  }
}
