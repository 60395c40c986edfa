/**
 * Keeps new reservations off some keys for a moment, for the writers that cannot reserve. A gap holds back no write and
 * no other gap.
 *
 * 1. A transaction across groups needs its keys free in all groups at once. Its coordinator asks each of them for a
 *    gap.
 * 2. A conditional write that waits for a holder nearly always fails, and so would each retry. A session that loses
 *    like this again and again, and does not reserve, gets a gap that outlasts its pause. That serves `cas` and WATCH.
 *
 * State: the gaps, and the time of the last loss by session and key. Invariant: a gap begins when no holder has its
 * keys, and ends `ms` later.
 */
import { RESERVATION_MS } from '@kvorum/common/internal';
import type { NamedLocks } from '../../state/intents/lock-set.ts';
import { LockUnion } from '../../state/intents/lock-set.ts';
import type { GroupLimits } from '../../support/group-limits.ts';

interface Gap {
  readonly locks: NamedLocks;
  readonly ms: number;
  /** When the gap ends; Infinity until it begins. */
  endsAtMs: number;
  readonly onBegin: (() => void) | undefined;
}

/** The time that a gap leaves for a retry: a pause, a read and a commit. */
const RETRY_MS = 50;
/** The longest gap of rule 2, which is the longest pause of a client's `transaction()`. */
const LOSER_GAP_MS_MAX = 1000;
/** The most gaps and lost writes that a group remembers. Fewer than twelve partitions raise it. */
const ENTRIES_MAX = 1024;

export class ReservationGaps {
  readonly #gaps = new Map<string, Gap>();
  readonly #losses = new Map<string, number>();
  readonly #entriesMax: () => number;

  constructor(limits: GroupLimits, keyBytesMax: number) {
    this.#entriesMax = () => Math.min(limits.share(ENTRIES_MAX), limits.reservationBytesMax / keyBytesMax);
  }

  get size(): number {
    return this.#gaps.size;
  }

  /** Opens a coordinator's gap (rule 1). It lasts until every other group has had the time to begin its own. */
  open(name: string, locks: NamedLocks, onBegin: () => void): void {
    this.#add(name, { locks, ms: RESERVATION_MS + RETRY_MS, endsAtMs: Infinity, onBegin });
  }

  /**
   * The write that the gap was for has arrived. If its checks fail, its client may retry within the rest of the gap.
   */
  onUsed(name: string, nowMs: number): void {
    const gap = this.#gaps.get(name);
    if (gap !== undefined && gap.endsAtMs < Infinity) gap.endsAtMs = Math.min(gap.endsAtMs, nowMs + RETRY_MS);
  }

  /** Records that a conditional write of the key must wait (rule 2). */
  onLoss(session: number, key: string, nowMs: number): void {
    const name = `${session}/${key}`;
    const sinceMs = nowMs - (this.#losses.get(name) ?? -Infinity);
    if (this.#losses.size >= this.#entriesMax()) this.#losses.clear();
    this.#losses.set(name, nowMs);
    if (sinceMs > LOSER_GAP_MS_MAX + RESERVATION_MS) return;
    const ms = Math.min(RETRY_MS + 2 * sinceMs, LOSER_GAP_MS_MAX);
    this.#add(name, { locks: { shared: [], exclusive: [key] }, ms, endsAtMs: Infinity, onBegin: undefined });
  }

  /** Forgets the session's losses of keys that it has reserved, or has written without waiting. */
  forgetLosses(session: number, keys: readonly string[], nowMs: number): void {
    if (this.#losses.size === 0) return;
    for (const name of keys.map((key) => `${session}/${key}`)) if (this.#losses.delete(name)) this.onUsed(name, nowMs);
  }

  /** Begins and ends the gaps that are due. Returns the keys of the others, and when the next one ends. */
  advance(reserved: LockUnion, nowMs: number): { readonly kept: LockUnion; readonly nextMs: number } {
    const kept = new LockUnion();
    let nextMs = Infinity;
    for (const [name, gap] of this.#gaps) {
      if (gap.endsAtMs === Infinity && !reserved.conflictsWith(gap.locks)) {
        gap.endsAtMs = nowMs + gap.ms;
        gap.onBegin?.();
      }
      if (nowMs >= gap.endsAtMs) this.#gaps.delete(name);
      else {
        kept.add(gap.locks);
        nextMs = Math.min(nextMs, gap.endsAtMs);
      }
    }
    return { kept, nextMs };
  }

  clear(): void {
    for (const name of [...this.#gaps.keys()]) this.#remove(name);
  }

  #add(name: string, gap: Gap): void {
    this.#remove(name);
    if (this.#gaps.size < this.#entriesMax()) this.#gaps.set(name, gap);
    else gap.onBegin?.();
  }

  /** Removes a gap. A coordinator that waits for the gap continues without it. */
  #remove(name: string): void {
    const gap = this.#gaps.get(name);
    this.#gaps.delete(name);
    if (gap?.endsAtMs === Infinity) gap.onBegin?.();
  }
}
