/**
 * Commits many small transactions that do not depend on each other, called _plans_, in a few large ones. Stateless.
 *
 * Invariants: a plan takes effect as a whole or not at all; a plan whose check fails is made again, and does not hold
 * up the others; no request keeps the process alive or delays `close`.
 */
import type { TransactionCheck, Versioned } from '@kvorum/common';
import { bytesToMapKey, KvorumError } from '@kvorum/common';
import type { Plan } from '@kvorum/common/internal';
import { batchesOfPlans, failedPlans, isSpaceRefusal, joinPlans } from '@kvorum/common/internal';
import { resultIn, storedResult, unexpected } from '../../calls/boundary/results.ts';
import { keyBytes } from '../../calls/options/arguments.ts';
import { atomicCommand } from '../../keys/writes/commit.ts';
import type { KeySource } from './key-source.ts';
import { withRoomForEntries } from './room-for-entries.ts';

const ATTEMPTS_MAX = 100;

export interface RepairPlan<Outcome> extends Plan {
  /** What the plan has achieved once it is committed. */
  readonly outcome: Outcome;
}

/** A condition of all plans. */
export interface Guard {
  readonly check: TransactionCheck;
  error(): Error;
}

/** Returns the outcome of each item, in their order. `planOf` is called again for an item whose plan has failed. */
export async function commitPlans<Item, Outcome>(
  source: KeySource,
  items: readonly Item[],
  planOf: (item: Item, isFirstAttempt: boolean) => Promise<RepairPlan<Outcome>>,
  guard?: Guard,
): Promise<Outcome[]> {
  const outcomes: Outcome[] = [];
  let open = [...items.keys()];
  for (let attempt = 0; open.length > 0; attempt += 1) {
    if (attempt === ATTEMPTS_MAX) throw keptChanging();
    const plans = await Promise.all(open.map((at) => planOf(items[at] as Item, attempt === 0)));
    const { independent, rivals } = separateRivals(plans);
    const failed = new Set(rivals);
    for (const batch of batchesOfPlans(independent))
      for (const plan of await commitBatch(source, batch, guard)) failed.add(plan);
    for (const [place, at] of open.entries()) outcomes[at] = (plans[place] as RepairPlan<Outcome>).outcome;
    open = open.filter((_, place) => failed.has(plans[place] as RepairPlan<Outcome>));
  }
  return outcomes;
}

/** Like `source.get`, but the read does not count as a call in progress. */
export async function readStored({ context, options }: KeySource, key: string): Promise<Versioned | undefined> {
  const { reply, group } = await context.submit({ type: 'get', key: keyBytes(key) }, options);
  return storedResult(reply, context.servedBy(reply, group, options));
}

/** The check that a key is still as it was read. */
export function unchanged(key: string, stored: Versioned | undefined): TransactionCheck {
  return { type: 'version', key: keyBytes(key), version: stored?.version ?? 0 };
}

/** A _rival_ puts a key that an earlier plan puts too, so it must be made again after that one. */
function separateRivals<Each extends Plan>(plans: readonly Each[]): { independent: Each[]; rivals: Each[] } {
  const independent: Each[] = [];
  const rivals: Each[] = [];
  const claimed = new Set<string>();
  for (const plan of plans.filter(({ checks, operations }) => checks.length + operations.length > 0)) {
    const claims = plan.operations.filter(({ type }) => type === 'put').map(({ key }) => bytesToMapKey(key));
    if (claims.some((name) => claimed.has(name))) rivals.push(plan);
    else {
      for (const name of claims) claimed.add(name);
      independent.push(plan);
    }
  }
  return { independent, rivals };
}

/** Commits the plans whose checks hold, and returns the others. */
async function commitBatch<Each extends Plan>(
  source: KeySource,
  batch: readonly Each[],
  guard: Guard | undefined,
): Promise<Each[]> {
  const failed: Each[] = [];
  for (let plans = batch; plans.length > 0;) {
    const rejected = await send(source, plans, guard);
    if (rejected === 'too-large') {
      const half = Math.ceil(plans.length / 2);
      for (const part of [plans.slice(0, half), plans.slice(half)])
        failed.push(...(await commitBatch(source, part, guard)));
      break;
    }
    if (rejected.size === 0) break;
    failed.push(...rejected);
    plans = plans.filter((plan) => !rejected.has(plan));
  }
  return failed;
}

/** Sends one transaction. Returns the plans whose checks have failed, which are none if it has committed. */
async function send<Each extends Plan>(
  { context, options }: KeySource,
  plans: readonly Each[],
  guard: Guard | undefined,
): Promise<Set<Each> | 'too-large'> {
  const { checks, operations } = joinPlans(
    guard === undefined ? plans : [...plans, { checks: [guard.check], operations: [] }],
  );
  try {
    const command = withRoomForEntries(context, atomicCommand(checks, operations, {}));
    const { reply, group } = await context.submit(command, options);
    context.servedBy(reply, group, options);
    const verdict = resultIn(reply);
    if (verdict.type === 'committed') return new Set();
    if (verdict.type !== 'rejected' || verdict.failed.length === 0) throw unexpected(verdict);
    if (guard !== undefined && verdict.failed.some(({ index }) => checks[index] === guard.check)) throw guard.error();
    return failedPlans(plans, verdict.failed);
  } catch (error) {
    const isTooLarge = error instanceof KvorumError && error.code === 'too-large' && !isSpaceRefusal(error);
    if (isTooLarge && plans.length > 1) return 'too-large';
    throw error;
  }
}

function keptChanging(): KvorumError {
  const cause = `other writers have changed the same entries or records in each of ${ATTEMPTS_MAX} attempts to repair an index`;
  return new KvorumError('conflict', `${cause}; call reindex() again`);
}
