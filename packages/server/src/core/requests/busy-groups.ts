/**
 * Shares a group's limit of undecided commands among clients. A full group refuses the next request, so a client with
 * one command would have to race the retries of a client with hundreds. Instead, larger holders must leave room for the
 * refused command of the smallest.
 *
 * State: for each group that has lately been busy, the commands in flight and the one that waits. Invariants: a holder
 * never has to leave room for itself; a group that is not busy has no state.
 */
import type { ExecuteRequest, GroupId } from '@kvorum/common';
import type { Holder } from '@kvorum/common/internal';
import { Holdings } from '@kvorum/common/internal';
import type { GroupLimits } from '../support/group-limits.ts';

/** How long a refusal is remembered. A refused client retries well within this time. */
const MEMORY_MS = 1000;

interface BusyGroup {
  readonly inFlight: Holdings<ExecuteRequest>;
  refusedMs: number;
  waiter: { readonly holder: Holder; readonly bytes: number; readonly refusedMs: number } | undefined;
}

export class BusyGroups {
  /** False only while no group is busy. Then only a `busy` answer needs a call. */
  isActive = false;
  readonly #limits: GroupLimits;
  readonly #groups = new Map<GroupId, BusyGroup>();

  constructor(limits: GroupLimits) {
    this.#limits = limits;
  }

  /** Returns false if the request must leave room for another client. Otherwise `onAnswered` must follow. */
  admit(request: ExecuteRequest, holder: Holder, nowMs: number): boolean {
    const group = this.#groups.get(request.group);
    if (group === undefined) return true;
    if (nowMs - group.refusedMs > MEMORY_MS) return this.#groups.delete(request.group);
    if (group.waiter !== undefined && nowMs - group.waiter.refusedMs > MEMORY_MS) group.waiter = undefined;
    const { inFlight, waiter } = group;
    const bytes = request.commands.weight;
    const isInTheWay = waiter !== undefined && inFlight.total + bytes + waiter.bytes > this.#limits.pendingBytesMax;
    if (isInTheWay && inFlight.holdsMore(holder, waiter.holder)) return false;
    inFlight.set(request, holder, bytes);
    return true;
  }

  onAnswered(request: ExecuteRequest, holder: Holder, isBusy: boolean, nowMs: number): void {
    let group = this.#groups.get(request.group);
    group?.inFlight.delete(request);
    this.isActive = isBusy || this.#groups.size > 0;
    if (!isBusy) return;
    group ??= { inFlight: new Holdings(), refusedMs: nowMs, waiter: undefined };
    this.#groups.set(request.group, group);
    group.refusedMs = nowMs;
    if (group.waiter === undefined || !group.inFlight.holdsMore(holder, group.waiter.holder))
      group.waiter = { holder, bytes: request.commands.weight, refusedMs: nowMs };
  }
}
