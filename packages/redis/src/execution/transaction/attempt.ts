/**
 * One attempt of a transaction: read, run, then commit or validate. Stateless.
 *
 * 1. Read the keys that the steps name. The first attempt reads directly where its node leads, unless it needs TTLs.
 *    That of a script also uses resident values, unless its keys are known to be contended.
 * 2. Run the steps on a draft, and read the other keys and pages that they turn out to need (run-steps.ts).
 * 3. Commit the changes, with a version check for each key that was used (committer.ts).
 * 4. Any other ending, including a refusal or a stopped script, counts only if its reads form a snapshot: the leaders
 *    held all those values at one instant.
 * 5. A commit includes no withdrawn request, and ends with the first step that fills a key for which a client of this
 *    node waits.
 *
 * Invariant: only the outcome `done`, or `failed` with an error whose outcome is unknown, can have written.
 */
import { forEachInSlices } from '@kvorum/client/internal';
import type { KvorumError } from '@kvorum/common';
import { hasPhrase } from '@kvorum/common/internal';
import type { Step } from '../../commands/request.ts';
import { hasScript, isRequest, neededBy } from '../../commands/request.ts';
import type { Change, Reads } from '../../data/draft-host.ts';
import { isPageOrMessage } from '../../data/names.ts';
import { BATCH_KEYS_MAX } from '../../limits.ts';
import type { Refused } from '../failures.ts';
import { asRefusal, isForbidden, isNotApplied, isOverQuota, isTooLarge } from '../failures.ts';
import type { Done, Stopped } from '../run-batch.ts';
import type { Claims, Conflict } from './claims.ts';
import type { Committer } from './committer.ts';
import type { TransactionHost } from './host.ts';
import type { Hold } from './read-budget.ts';
import { Reader } from './reader.ts';
import { runSteps } from './run-steps.ts';

/** What the attempts of one transaction share. */
export interface Transaction {
  readonly host: TransactionHost;
  readonly hold: Hold;
  readonly claims: Claims;
  readonly committer: Committer;
}

export interface Plan {
  readonly steps: readonly Step[];
  readonly deadlineMs: number;
  readonly isFirst: boolean;
  /** Whether the attempt has waited for its claims. */
  readonly isContended: boolean;
  /** The outcome of the previous attempt, if that was a conflict. */
  readonly conflict: Conflicted | undefined;
}

export type Outcome =
  | { readonly type: 'done'; readonly done: Done; readonly reads: Reads }
  | Conflicted
  | Stopped
  /** These steps must run instead. */
  | { readonly type: 'revised'; readonly steps: readonly Step[] }
  /** The caller's token has refused an attempt that had followed a link to pages. */
  | { readonly type: 'forbidden-link'; readonly cause: KvorumError; readonly keys: readonly string[] }
  | { readonly type: 'over-quota'; readonly cause: KvorumError; readonly wasAtQuota: boolean }
  | TooLarge
  | Oversized
  | Failed;

interface Conflicted extends Conflict {
  readonly type: 'conflict';
  /** A reader that has the used keys as they were at a later instant. */
  readonly snapshot?: Reader;
  readonly wasStopped?: boolean;
}

/** A lone request was refused for its size. */
interface TooLarge {
  readonly type: 'too-large';
  readonly cause: KvorumError;
  readonly reads: Reads;
  /** The changes that the attempt has tried to commit. */
  readonly changes: readonly Change[];
  /** Whether the limits of a large request could help. A value or a reply that is too large stays so. */
  readonly mayFitAsLarge: boolean;
}

/** An ordinary request needs the time or the memory of a large request. */
export interface Oversized {
  readonly type: 'oversized';
}

export interface Failed {
  readonly type: 'failed';
  readonly cause: unknown;
}

export const OVERSIZED: Oversized = { type: 'oversized' };

/** An attempt that is in progress. */
interface Attempt {
  readonly host: TransactionHost;
  readonly claims: Claims;
  readonly plan: Plan;
  readonly reader: Reader;
  readonly isAtQuota: boolean;
  /** The number of partitions when the attempt began. */
  readonly partitions: number | undefined;
  /** What the attempt has tried to commit. */
  changes: readonly Change[];
}

export async function makeAttempt(transaction: Transaction, plan: Plan): Promise<Outcome> {
  const { host, claims, committer } = transaction;
  const { cluster } = host.store.services;
  const { isAtQuota } = host.store;
  const { steps, deadlineMs } = plan;
  const reader = readerFor(transaction, plan);
  const attempt: Attempt = {
    host,
    claims,
    plan,
    reader,
    isAtQuota,
    partitions: cluster.shape?.partitions,
    changes: [],
  };
  claims.prolongWhile(() => hasManyKeys(attempt));
  try {
    await readNamedKeys(attempt);

    const layout = cluster.shape ?? (await cluster.ready());
    const staged = committer.stagedNames;
    const batch = { steps, reads: reader.values, nowMs: Date.now(), clock: host.clock, layout, staged, isAtQuota };
    const ending = await runSteps(host, batch, reader, deadlineMs).catch(asRefusal);
    if (ending.type !== 'done' || ending.changes.length === 0) return await validateEnding(attempt, ending);

    await cluster.announceCommit(ending.used.length + ending.changes.length);
    const revisedSteps = revise(attempt, ending);
    if (revisedSteps !== undefined) return { type: 'revised', steps: revisedSteps };
    attempt.changes = ending.changes;
    const verdict = await committer.commit(steps, ending, reader, layout);
    if (verdict.type === 'committed') return { type: 'done', done: ending, reads: reader.values };
    if (verdict.type === 'refused') return await validateEnding(attempt, verdict);
    return await conflictOfCommit(attempt, ending.used, verdict.changed);
  } catch (cause) {
    return outcomeOfError(attempt, cause);
  }
}

/** Chooses the sources of rule 1. Few scripts look at a TTL, so they read one only when they ask for it. */
function readerFor({ host, hold, claims }: Transaction, { steps, isFirst, isContended, conflict }: Plan): Reader {
  if (conflict?.snapshot !== undefined && !isContended) return conflict.snapshot;
  const { store, residents } = host;
  const { isLarge } = host.runners.limits;
  const isScript = hasScript(steps);
  const withTtl = !isLarge && !isScript && steps.some((step) => isRequest(step) && step.readsTtl);
  const mayBeStale = !isLarge && isFirst;
  return new Reader(store, withTtl, hold, claims.reservation, {
    directReads: mayBeStale && !withTtl ? store.directReads : undefined,
    residents: mayBeStale && isScript && !isContended ? residents : undefined,
  });
}

/** Reads the keys that the steps name, and those that the previous attempt has used. */
async function readNamedKeys({ host: { store, runners }, claims, plan, reader }: Attempt): Promise<void> {
  // After a conflict, a large script may need few of the keys that it has used.
  const usedBefore = runners.limits.isLarge ? [] : plan.conflict?.used;
  const needs = new Set<string>();
  await forEachInSlices(neededBy(plan.steps, usedBefore), (need) => {
    needs.add(need);
  });
  const guesses = [...claims.lock.lastPages, ...store.repeatedQueries.takeGuesses(plan.steps)];
  await reader.load([...needs], guesses);
}

/** Returns the steps that must run instead, if rule 5 forbids this commit. */
function revise({ host, plan: { steps } }: Attempt, { filled }: Done): Step[] | undefined {
  if (steps.some(isWithdrawn)) return steps.map((step) => (isWithdrawn(step) ? '' : step));
  const firstAwaited = [...filled].find(([key]) => host.store.services.blocked.isAwaited(key));
  if (firstAwaited === undefined) return undefined;
  const [, fillingStep] = firstAwaited;
  return steps.findLastIndex(isRequest) > fillingStep ? steps.slice(0, fillingStep + 1) : undefined;
}

async function conflictOfCommit(attempt: Attempt, used: string[], changed: string[]): Promise<Conflicted> {
  const { claims, reader, changes } = attempt;
  // A key that was wrongly expected to be absent is no evidence of a competing writer. Nor is the state of a deposed
  // leader, which is worth ruling out before scripts take their lock.
  const wasMisled =
    changed.every((key) => reader.expectedAbsent.has(key)) || (claims.canQueue(changed) && (await reader.wasDeposed()));
  // Pages and messages need no reservation: every writer of a page also writes its head, and no two transactions
  // share the key of a message.
  const written = wasMisled ? undefined : changes.map(({ key }) => key).filter((key) => !isPageOrMessage(key));
  return { type: 'conflict', changed, used, written, hasManyKeys: hasManyKeys(attempt) };
}

/** Confirms the reads of an ending that commits nothing (rule 4). */
async function validateEnding(attempt: Attempt, ending: Done | Stopped | Refused): Promise<Outcome> {
  const { host, claims, plan, reader } = attempt;
  const { isLarge } = host.runners.limits;
  // A refusal for too many keys is not validated, because that would take as long as the attempt.
  if (ending.type === 'refused' && isForTooManyKeys(ending.cause)) return outcomeOfError(attempt, ending.cause);
  // A writer has replaced a page of a job queue, and would overtake the validation too.
  if (reader.hasStalePage && !isLarge && claims.canQueue(reader.keys) && !(await reader.wasDeposed()))
    return { type: 'conflict', changed: reader.keys, used: [], written: [], hasManyKeys: hasManyKeys(attempt) };
  const wasStopped = ending.type === 'stopped';
  if (wasStopped && !isLarge && (hasManyKeys(attempt) || reader.needsChunks)) return OVERSIZED;

  const used = ending.used ?? reader.keys;
  const withTtl = reader.hasReadTtls && !isLarge;
  // Only a single request may pause writers. A pipeline needs no snapshot as a whole, and is split instead.
  const mayPause = isLone(plan.steps);
  const newer = await reader.settle(used, withTtl, mayPause);
  if (newer !== undefined)
    return { type: 'conflict', used, written: undefined, wasStopped, hasManyKeys: hasManyKeys(attempt), ...newer };
  if (ending.type === 'refused') return outcomeOfError(attempt, ending.cause);
  return ending.type === 'done' ? { type: 'done', done: ending, reads: reader.values } : ending;
}

/** Tells the errors that another attempt may avoid from those that end the transaction. */
async function outcomeOfError(attempt: Attempt, cause: unknown): Promise<Outcome> {
  const { host, plan, reader, changes, isAtQuota } = attempt;
  const { isLarge } = host.runners.limits;
  if (!isNotApplied(cause)) return { type: 'failed', cause };
  const hasReadTooLong = cause.code === 'busy' && changes.length === 0 && performance.now() > plan.deadlineMs;
  if (hasReadTooLong && hasManyKeys(attempt) && !isLarge) return OVERSIZED;
  if (isForbidden(cause) && reader.hasLink) return { type: 'forbidden-link', cause, keys: reader.keys };
  if (isOverQuota(cause)) {
    // After a split, the commit may have reached partitions for which it had no slack check.
    const hasSplit = host.store.services.cluster.shape?.partitions !== attempt.partitions;
    return { type: 'over-quota', cause, wasAtQuota: isAtQuota && !hasSplit };
  }
  if (!isTooLarge(cause)) return { type: 'failed', cause };
  // Not every such refusal is validated, and a deposed leader may have had larger values.
  if (await reader.wasDeposed()) return { type: 'revised', steps: plan.steps };
  if (!isLone(plan.steps)) return { type: 'failed', cause };
  const writesMany = hasManyKeys(attempt) && plan.steps.some((step) => isRequest(step) && step.writes);
  const needsMore = isForTooManyKeys(cause) || changes.length > 0 || writesMany || reader.needsChunks;
  return { type: 'too-large', cause, reads: reader.values, changes, mayFitAsLarge: needsMore && !isLarge };
}

function hasManyKeys({ reader, changes }: Attempt): boolean {
  return reader.values.size + changes.length > BATCH_KEYS_MAX;
}

function isForTooManyKeys({ detail }: KvorumError): boolean {
  return hasPhrase(detail, 'too-many-redis-keys');
}

function isLone(steps: readonly Step[]): boolean {
  return steps.filter(isRequest).length === 1;
}

function isWithdrawn(step: Step): boolean {
  return isRequest(step) && step.isWithdrawn === true;
}
