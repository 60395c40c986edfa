/**
 * Drives a member's parts: at the end of each heartbeat round, at the end of each turn, and when the member stops.
 * The parts own their state.
 */
import type { HeartbeatReplies } from '../../cluster/peers/liveness.ts';
import type { MemberParts } from './member-parts.ts';

interface MemberPart {
  /** Does the part's periodic work. `replies` are the peers' answers in the round that has ended. */
  onHeartbeatRound?(replies: HeartbeatReplies): void;
  /** Cancels the part's timers, releases what it holds, and refuses the requests that wait in it. */
  stop?(): void;
}

/** Every part that has a hook, in the order of the calls. The comments name the orderings that matter. */
function inOrder(parts: MemberParts): readonly MemberPart[] {
  return [
    // These stop first, so that no replica opens, no message arrives and no flush begins while the others stop.
    parts.set,
    parts.dispatcher,
    parts.heartbeats,
    parts.flusher,

    // The disk is judged first, because most of what follows depends on the verdict.
    parts.disk,
    parts.diskSpeed,
    parts.diskGuard,
    parts.rebuildGuard,
    parts.applyHold, // After `rebuildGuard`, whose obstacle ends the hold.

    // After the disk's parts, since a round with a disk fault is not quiet. Before every part that skips quiet rounds.
    parts.quietRounds,
    parts.budgets,
    parts.diskStallLog,
    parts.complaints,

    // The replicas step here. The later parts see the leaders that result.
    parts.delivery,
    parts.balancer,
    parts.layouts,
    parts.raise,

    parts.router,
    parts.sharedTicks,
    parts.transactions, // Before `quotaGuard`, whose refusals at a stop must not make a transaction send a request.
    parts.indexSweeper,
    parts.firstCounts,
    parts.unlinkedNotes,
    parts.quotaGuard,
    parts.delayNotice, // After `delivery` and `router`, which find the delays.

    parts.sender,
    parts.receiver,
    parts.shadows,
    parts.readScheduler,
    parts.exports,
    parts.snapshots,
    parts.watches,

    parts.learning,
    parts.eraser,
    parts.layoutApplier,
  ];
}

export class PartLifecycle {
  readonly #parts: MemberParts;
  readonly #ordered: readonly MemberPart[];

  constructor(parts: MemberParts) {
    this.#parts = parts;
    this.#ordered = inOrder(parts);
  }

  onHeartbeatRound(replies: HeartbeatReplies): void {
    for (const part of this.#ordered) part.onHeartbeatRound?.(replies);
  }

  stop(): void {
    for (const part of this.#ordered) part.stop?.();
  }

  /** Every request pays for this, so it calls its few parts by name: V8 cannot inline the calls of a mixed list. */
  endTurn(): void {
    const parts = this.#parts;
    parts.watches.endTurn();
    parts.readBudgets.endTurn();
    parts.readScheduler.endTurn();
    parts.workBudget.endTurn();
    parts.memoryGuard.endTurn();
    parts.eventLog.endTurn();
  }
}
