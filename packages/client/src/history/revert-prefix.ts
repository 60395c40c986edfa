/**
 * Implements `client.revertPrefix`.
 *
 * 1. It holds the history of every group, and notes their revisions. These and the point in time are the _plan_.
 * 2. It reads each group's changes after that time, in several passes if the keys outgrow its memory. A key's first
 *    change gives the state to restore. If that change lacks its previous value, the change before it gives the state.
 * 3. It passes over the keys that are in the wanted state, so a repeat is safe. It skips those that changed after the
 *    plan, and reports them unless they are index entries.
 * 4. It commits transactions that check each key's version, and repeats a transaction without the keys whose checks
 *    failed. It uses a large transaction only if that makes the revert atomic. Then it ends the holds.
 *
 * Invariants: a revert that fits into one transaction, ordinary or large, is atomic; a revert
 * that may have written keys leaves its holds in place when it fails, unless it can never continue.
 */
import { bytesToMapKey, keysWith, KvorumError, mapKeyToBytes } from '@kvorum/common';
import { HISTORY_HOLD_MS, isEntryKey, isIndexKey, isSpaceRefusal } from '@kvorum/common/internal';
import { throwAsNotApplied } from '../core/steps/errors.ts';
import { badArgument, badRequest, checkFlag, rangeBytes } from '../calls/options/arguments.ts';
import type { ClientContext } from '../calls/context.ts';
import type { Bytes, CallOptions } from '../calls/key-value.ts';
import { textDecoder, withKeyText, withText } from '../calls/boundary/results.ts';
import { timeSlice } from '../calls/boundary/time-slices.ts';
import type { Skip, Write } from './differences.ts';
import { differencesIn } from './differences.ts';
import type { RevertedKey, RevertPrefixOptions, RevertPrefixResult, RevertProgress } from '../calls/history-calls.ts';
import { momentOf } from './moment.ts';
import { commitInParts, commitWrites, keepsPreviousValues, RevertBatch } from './revert-batch.ts';
import type { Goal } from './revert-plan.ts';
import { RevertPlan } from './revert-plan.ts';
import type { KeyScope } from '../calls/options/key-scope.ts';
import type { ClientScope } from '../calls/client-scope.ts';
import { isLink, storedValueOf } from '../calls/boundary/large-redis-values.ts';

const LISTED_KEYS_MAX = 100;
const LISTED_BYTES_MAX = 1024 * 1024;
const RENEWAL_MS = HISTORY_HOLD_MS / 60;

export async function revertPrefix(
  scope: ClientScope,
  prefix: Bytes,
  options: RevertPrefixOptions,
): Promise<RevertPrefixResult> {
  const { context, keyScope } = scope;
  const goal = goalOf(options, context.clock.wallMs());
  const range = keyScope.range(keysWith(new Uint8Array(rangeBytes(prefix, 'the prefix'))));
  if (prefix.length === 0 && options.all !== true)
    throw badRequest('the empty prefix reverts every key; pass { all: true } to confirm that');
  const call = { signal: options.signal, timeoutMs: options.timeoutMs, onServed: options.onServed };
  const plan = await RevertPlan.open(scope, call, range, goal).catch(throwAsNotApplied);
  if (options.restoreTtl !== undefined && options.restoreTtl !== plan.restoreTtl)
    throw badRequest('the plan was made with another setting for restoring TTLs; omit the setting, or make a new plan');
  plan.isPartial ||= options.partial === true;
  return new PrefixRevert(scope, call, plan, options).run();
}

function goalOf(options: RevertPrefixOptions, nowMs: number): Goal | string {
  const { to, plan } = options;
  for (const name of ['dryRun', 'restoreTtl', 'all', 'partial'] as const) checkFlag(name, options[name]);
  for (const name of ['onKey', 'onProgress'] as const)
    if (!['function', 'undefined'].includes(typeof options[name]))
      throw badArgument(`${name} must be a function`, options[name]);
  if ((to === undefined) === (plan === undefined))
    throw badRequest("revertPrefix() needs either to or plan, as in revertPrefix('config/', { to: '10m' })");
  if (plan === undefined) return { toMs: momentOf(to, nowMs), restoreTtl: options.restoreTtl === true };
  if (typeof plan !== 'string') throw badArgument('plan must be the text that a preview has returned', plan);
  return plan;
}

class PrefixRevert {
  readonly #context: ClientContext;
  readonly #keyScope: KeyScope;
  readonly #call: CallOptions;
  readonly #plan: RevertPlan;
  readonly #options: RevertPrefixOptions;
  readonly #counts = { restore: 0, delete: 0, skip: 0 };
  readonly #keys: RevertedKey[] = [];
  /** They are listed last, so that they cannot crowd out their records. */
  readonly #indexKeys: RevertedKey[] = [];
  readonly #skippedKeys: RevertedKey[] = [];
  #withoutDeadline = 0;
  #withoutTtl = 0;
  #listedBytes = 0;
  #listedCurrentBytes = 0;
  #batches = 0;
  #mayHaveWritten = false;
  #heldAtMs = -Infinity;

  constructor({ context, keyScope }: ClientScope, call: CallOptions, plan: RevertPlan, options: RevertPrefixOptions) {
    this.#context = context;
    this.#keyScope = keyScope;
    this.#call = call;
    this.#plan = plan;
    this.#options = options;
  }

  get #progress(): RevertProgress {
    const { restore: restored, delete: deleted, skip: skipped } = this.#counts;
    return { to: new Date(this.#plan.toMs), plan: this.#plan.text, restored, deleted, skipped };
  }

  async run(): Promise<RevertPrefixResult> {
    try {
      await this.#hold();
      await this.#plan.fix();
      await this.#options.onProgress?.(this.#progress);
      await this.#revertGroups();
    } catch (error) {
      // The hold of a given plan may be that of an interrupted revert.
      const hasBegun = this.#mayHaveWritten || this.#options.plan !== undefined;
      if (!hasBegun || (error instanceof KvorumError && error.code === 'not-in-history')) await this.#release();
      if (this.#mayHaveWritten) throw this.#interruption(error);
      throwAsNotApplied(error);
    }
    await this.#release();
    return {
      ...this.#progress,
      ...(this.#withoutDeadline > 0 && { withoutDeadline: this.#withoutDeadline }),
      ...(this.#withoutTtl > 0 && { withoutTtl: this.#withoutTtl }),
      isAtomic: this.#batches <= 1,
      keys:
        this.#listedBytes >= LISTED_BYTES_MAX
          ? this.#keys
          : [...this.#keys, ...this.#indexKeys].slice(0, LISTED_KEYS_MAX),
      skippedKeys: this.#skippedKeys,
      excluded: this.#excludedPrefixes(),
      ...(this.#plan.isPartial && { skippedPartitions: this.#plan.skippedGroups }),
    };
  }

  /** An excluded prefix that covers the whole namespace becomes the empty one. */
  #excludedPrefixes(): string[] {
    const local = new Set(Array.from(this.#plan.excluded, (prefix) => prefix.slice(this.#keyScope.addedBytes)));
    return [...local].sort().map((prefix) => textDecoder.decode(mapKeyToBytes(prefix)));
  }

  /**
   * Reverts the keys of all groups in batches. Full batches wait as long as one large transaction could take them all.
   */
  async #revertGroups(): Promise<void> {
    let whole: RevertBatch | undefined = new RevertBatch('large');
    let batch = new RevertBatch('ordinary');
    const full: RevertBatch[] = [];
    for (const partition of this.#plan.partitions) {
      if (this.#plan.skippedGroups.includes(partition.group)) continue;
      for await (const difference of differencesIn(this.#plan, partition)) {
        if ('reason' in difference) {
          await this.#report(difference);
          continue;
        }
        while (!batch.add(difference)) {
          full.push(batch);
          batch = new RevertBatch('ordinary');
        }
        if (whole?.add(difference) === true) continue;
        whole = undefined;
        for (const { writes } of full.splice(0)) await this.#commit(writes);
      }
    }
    if (whole !== undefined && full.length > 0 && (await this.#tryCommit(whole.writes, commitInParts))) return;
    for (const { writes } of full) await this.#commit(writes);
    if (batch.writes.length > 0) await this.#commit(batch.writes, this.#batches === 0);
  }

  /**
   * Commits a batch. Halves a batch whose replaced values the history would not all record, unless it is the whole
   * revert, which must stay atomic.
   */
  async #commit(writes: readonly Write[], isWhole = false): Promise<void> {
    if ((isWhole || keepsPreviousValues(writes)) && (await this.#tryCommit(writes, commitWrites))) return;
    const half = Math.ceil(writes.length / 2);
    await this.#commit(writes.slice(0, half));
    await this.#commit(writes.slice(half));
  }

  /** Commits the writes. Returns false if they are too large for one transaction. */
  async #tryCommit(writes: readonly Write[], commit: typeof commitInParts): Promise<boolean> {
    await this.#hold();
    const outcomes = this.#options.dryRun === true ? writes : await this.#write(writes, commit);
    if (outcomes === undefined) return false;
    this.#batches += 1;
    for (const outcome of outcomes) await this.#report(outcome);
    await this.#options.onProgress?.(this.#progress);
    return true;
  }

  /**
   * Sends one transaction, and returns the outcome for each key. Returns undefined if the writes exceed the nodes'
   * memory, or if the present values have grown or a purge has hidden their size.
   */
  async #write(writes: readonly Write[], commit: typeof commitInParts): Promise<(Write | Skip)[] | undefined> {
    try {
      const outcomes = await commit(this.#context, writes, this.#call);
      this.#mayHaveWritten ||= outcomes !== undefined;
      return outcomes;
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      if (error.code === 'too-large' && !isSpaceRefusal(error) && writes.length > 1) return undefined;
      this.#mayHaveWritten ||= error.outcome === 'unknown';
      throw error;
    }
  }

  async #report(outcome: Write | Skip): Promise<void> {
    const hasChanged = 'reason' in outcome && outcome.reason === 'changed';
    // The revert changes index entries itself, by writing their records. It marks those, so the entries get repaired.
    if (hasChanged && isEntryKey(outcome.key)) return;
    const [value, reason] = 'reason' in outcome ? [undefined, outcome.reason] : [outcome.target.value, undefined];
    const action = reason !== undefined ? 'skip' : value === undefined ? 'delete' : 'restore';
    const current = this.#options.dryRun === true && 'present' in outcome ? outcome.present : undefined;
    const shown = current && (isLink(current) ? ({ isCurrentOmitted: true } as const) : { current });
    const reverted = withKeyText(
      withText({ key: this.#keyScope.localKey(outcome.key), action, value, reason, ...shown } as const),
    );
    this.#counts[action] += 1;
    if ('isDeadlineUnknown' in outcome) this.#withoutDeadline += 1;
    if ('isTtlLost' in outcome) this.#withoutTtl += 1;
    if (action !== 'skip') this.#list(reverted, isIndexKey(bytesToMapKey(outcome.key)) ? this.#indexKeys : this.#keys);
    else if (this.#skippedKeys.length < LISTED_KEYS_MAX) this.#skippedKeys.push(reverted);
    await this.#options.onKey?.(reverted);
    await timeSlice();
  }

  /** Adds a key to a list of the result, unless that is full. A preview lists the same keys as the revert. */
  #list(reverted: RevertedKey, keys: RevertedKey[]): void {
    if (keys.length === LISTED_KEYS_MAX || this.#listedBytes >= LISTED_BYTES_MAX) return;
    const { key, action, reason, current } = reverted;
    const value = storedValueOf(reverted);
    const fits = current === undefined || this.#listedCurrentBytes < (this.#options.currentBytesMax ?? Infinity);
    keys.push(fits ? reverted : withKeyText(withText({ key, action, value, reason, isCurrentOmitted: true } as const)));
    this.#listedBytes += value?.length ?? 0;
    this.#listedCurrentBytes += current?.length ?? 0;
  }

  /** Takes or renews the hold on the history. A preview takes none, so that the role reader suffices for it. */
  async #hold(): Promise<void> {
    const nowMs = this.#context.clock.monotonicMs();
    if (this.#options.dryRun === true || nowMs - this.#heldAtMs < RENEWAL_MS) return;
    this.#heldAtMs = nowMs;
    await this.#plan.hold(true);
  }

  /** Ends the hold. A failure is ignored, because the hold then expires by itself. */
  async #release(): Promise<void> {
    if (this.#heldAtMs > -Infinity) await this.#plan.hold(false).catch(() => undefined);
  }

  /**
   * Adds the revert's progress and the remedy to an error. An exception of the caller's own callback passes unchanged.
   */
  #interruption(error: unknown): unknown {
    if (!(error instanceof KvorumError)) return error;
    const { restored, deleted, plan } = this.#progress;
    const remedy = error.code === 'not-in-history' ? 'the rest cannot be' : `continue with the plan ${plan}`;
    const message = `${error.detail}; at least ${restored + deleted} of the keys are reverted; ${remedy}`;
    return new KvorumError(error.code, message, { cause: error.cause, outcome: 'unknown', reason: error.reason });
  }
}
