/**
 * Runs steps as one optimistic transaction.
 *
 * 1. Read the keys that the steps name.
 * 2. Run the steps on a draft. If they need another key, read it and run them again.
 * 3. Commit the changes, with a version check for each key that was used. After a conflict, reserve the keys that have changed,
 *    and start again. After a second conflict, reserve all of them.
 * 4. Without changes there is no commit, so the reads themselves must be those of one instant.
 * 5. A read of an overdue key's TTL waits briefly for the key's removal. A client could otherwise write that TTL back without end.
 *
 * Invariant: the steps run again only after an attempt that certainly wrote nothing.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { RecordRead, Reservation } from '@kvorum/client/internal';
import { isSnapshot } from '@kvorum/client/internal';
import { KvorumError } from '@kvorum/common';
import type { Stored } from '../data/draft.ts';
import type { ServerClock } from '../data/server-clock.ts';
import { RETRY_MS_MAX } from '../limits.ts';
import { encodeReply } from '../resp/encode-reply.ts';
import { error, fromBytes, toBytes } from '../resp/reply.ts';
import type { RedisMetrics } from '../redis-metrics.ts';
import type { Hold } from './read-budget.ts';
import type { Step } from './request.ts';
import { hasCommand, isRequest } from './request.ts';
import type { Runners } from './runners.ts';
import type { Store } from './store.ts';

export interface TransactionHost {
  readonly store: Store;
  readonly runners: Runners;
  readonly metrics: RedisMetrics;
  readonly clock: ServerClock;
}

/** The commands that look at no TTL, and that are common enough for the cheaper read to matter. */
const WITHOUT_TTL = /^(?:m?get|exists|ping)$/;
const OVERDUE_WAIT_MS = 10;
const OVERDUE_WAITS_MAX = 10;

/**
 * Resolves with one encoded reply per step. Rejects with a `KvorumError`. `onWaited` is called while an attempt waits for its keys,
 * and may append to `steps`.
 */
export function transact(
  host: TransactionHost,
  steps: readonly Step[],
  onWaited = (): void => undefined,
): Promise<string[]> {
  return host.store.budget.run(performance.now() + RETRY_MS_MAX, (hold) => {
    const reservation = host.store.parts.newReservation();
    return repeatUntilDone(host, steps, hold, reservation, onWaited).finally(() => reservation.release());
  });
}

async function repeatUntilDone(
  host: TransactionHost,
  given: readonly Step[],
  hold: Hold,
  reservation: Reservation,
  onWaited: () => void,
): Promise<string[]> {
  const { store, runners, metrics, clock } = host;
  let deadlineMs = performance.now() + RETRY_MS_MAX;
  const requests = given.filter(isRequest);
  const withTtl = hasCommand(given, (name) => !WITHOUT_TTL.test(name));
  const keys = new Set(neededBy(given));
  let steps = [...given];
  let overdueWaits = 0;
  let isReadOnly = !requests.some(({ writes }) => writes);
  // While it waited, a watched key would change.
  if (!isReadOnly && !isWatchedOnly(given)) reservation.want([], store.hotKeys.take(keys).map(toBytes));
  let mustReserve = reservation.isWanted;
  do {
    if (mustReserve) {
      await store.parts.reserve(reservation, deadlineMs - performance.now(), onWaited);
      onWaited();
      const added = given.slice(steps.length);
      for (const key of neededBy(added)) keys.add(key);
      [steps, mustReserve] = [[...steps, ...added], false];
    }
    const names = [...keys];
    // A pipeline needs no snapshot as a whole, and is split instead of pausing anybody.
    const results = await (isReadOnly && names.length > 1
      ? store.snapshot(names, withTtl, hold, steps.filter(isRequest).length === 1)
      : store.read(names, withTtl, hold, reservation));
    const reads = new Map(names.map((name, index) => [name, storedOf(results[index] as RecordRead)]));
    const outcome = await runners.run({ steps, reads, nowMs: Date.now(), clock }, deadlineMs);
    if (outcome.type === 'too-large') throw new KvorumError('too-large', outcome.message);
    if (outcome.type === 'out-of-time') throw new KvorumError('too-large', 'the commands take too long together');
    if (outcome.type === 'unread') for (const key of outcome.keys) keys.add(key);
    else if (outcome.type === 'stopped') {
      metrics.stopped.add(1);
      deadlineMs = performance.now() + RETRY_MS_MAX;
      const text = `ERR the script or transaction was stopped, and wrote nothing: ${outcome.reason}`;
      steps = steps.with(outcome.index, encodeReply(error(text), 2));
    } else if (outcome.changes.length === 0) {
      if (outcome.hasReportedOverdue && (overdueWaits += 1) <= OVERDUE_WAITS_MAX) await delay(OVERDUE_WAIT_MS);
      else if (isReadOnly || outcome.used.length <= 1 || isSnapshot(results)) return outcome.replies;
      isReadOnly = true;
    } else {
      const versions = outcome.used.map((key) => [key, reads.get(key)?.version ?? 0] as const);
      const changed = await store.commit(versions, outcome.changes, reservation);
      metrics.commits[changed.length === 0 ? 'committed' : 'conflict'].add(1);
      if (changed.length === 0) return outcome.replies;
      reservation.release();
      [isReadOnly, mustReserve] = [false, !isWatchedOnly(steps, changed)];
      if (!mustReserve) continue;
      store.hotKeys.add(changed);
      const all = [...outcome.used, ...outcome.changes.map(({ key }) => key)];
      reservation.want([], (reservation.isWanted ? all : changed).map(toBytes));
    }
  } while (performance.now() < deadlineMs);
  throw new KvorumError('busy', `other clients kept changing the keys for ${RETRY_MS_MAX / 1000} s`);
}

/** Whether every request has a WATCH, which one of the `changed` keys breaks if they are given. */
function isWatchedOnly(steps: readonly Step[], changed?: readonly string[]): boolean {
  return steps
    .filter(isRequest)
    .every(({ watched }) => changed?.some((key) => watched?.has(key)) ?? Boolean(watched?.size));
}

function neededBy(steps: readonly Step[]): string[] {
  return steps.flatMap((step) => (isRequest(step) ? step.needed : []));
}

function storedOf({ found, expiresInMs }: RecordRead): Stored | undefined {
  return found && { value: fromBytes(found.value), version: found.version, expiresInMs };
}
