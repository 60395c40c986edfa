/**
 * What one node knows of one quota, and how much growth it may admit. A _survey_ asks every group for its use, with a
 * linearizable query. A quick survey counts unflushed changes by an upper bound, and an exact one has the leaders flush
 * first. The _slack_ is the amount by which the use may exceed the limit.
 *
 * 1. Growth is admitted only if it fits the limit, with the use that the last survey found and all that this node has
 *    admitted since.
 * 2. Between two surveys, a group admits its _allowance_ and one more request. Writes that are in flight when a survey
 *    begins count against the next allowance too.
 * 3. A leader uses only a survey that began while it led.
 * 4. Growth is refused only by a recent exact survey. Otherwise it waits for the next survey.
 * 5. A survey that lacks a group is discarded for a while. After that, a group that does not answer counts as its even
 *    share of the limit, or as its last figure if that is more. Growth that needs this share is `blocked`.
 * 6. For a write that uses the slack, the limit is higher by half of the slack. The allowances take the other half.
 * 7. If a limit is set below the use, the slack begins at the lowest use since. A node that starts later does not know
 *    that use, and its slack begins at the limit, so that no restart raises the bound.
 * 8. After a split, the groups count their keys again. Until all have finished, the use is assumed to be at least what
 *    it was before, with all that this node has admitted since. Growth that needs the difference is `blocked`.
 *
 * These rules bound the use without a clock. Take the latest survey under which any leader admitted growth. It found
 * the use within the limit plus half of the slack. Every other write was admitted under a survey that began no later,
 * so each group has since added at most one allowance and one request. The allowances of all groups are the other half
 * of the slack.
 *
 * State: the last survey, the last figure of each group, the growth that was admitted since, and the uses of rules 7
 * and 8.
 */
import type { GroupId } from '@kvorum/common';
import type { GroupUse, Quota, QuotaStatus, Use } from '@kvorum/common/internal';
import { addUse, noUse, pluralize, QUOTA_REFUSAL, showSize } from '@kvorum/common/internal';
import type { Refused } from '../../messages/replies.ts';
import { limitRefusal } from '../../messages/replies.ts';

/** One round of queries to all data groups. */
export interface Survey {
  readonly startMs: number;
  readonly isExact: boolean;
  readonly partitions: number;
  readonly splits: number;
  /** The ballot in which this node led each group when the survey began, and then answered it. */
  readonly ballots: Map<GroupId, number>;
  /** The answer of each group that gave one, by prefix. */
  readonly answers: Map<GroupId, ReadonlyMap<string, GroupUse>>;
  /** The groups whose answer is exact. The other answers are upper bounds. */
  readonly flushed: Set<GroupId>;
}

/** A quota's decision on a write. The two waits name the kind of survey that they need. */
export type Verdict = 'admit' | 'wait' | 'wait-for-exact' | 'blocked' | Refused;

const MEASURES = ['bytes', 'keys'] as const;
/** The slack, by which the use may exceed its limit: this share of the limit, or `SLACK_MIN` if that is more. */
const SLACK_SHARE = 1 / 10;
const SLACK_MIN: Use = { bytes: 8 * 2 ** 20, keys: 10_000 };
/** The time after its end for which an exact survey also refuses new writes, so that retries cause few flushes. */
const REFUSES_FOR_MS = 500;
/** How long incomplete surveys are discarded: longer than an election takes. */
const DISCARDS_FOR_MS = 1000;

/** The growth that was admitted in one group, or in all. */
class Ledger {
  readonly inFlight = noUse();
  /** The growth since the last survey began, and since the one in flight began. */
  spent = noUse();
  spentNext = noUse();

  charge(growth: Use): void {
    addUse(this.inFlight, growth);
    addUse(this.spent, growth);
    addUse(this.spentNext, growth);
  }
}

export class QuotaAccount {
  readonly prefix: string;
  #quota: Quota;
  readonly #all = new Ledger();
  readonly #ledgers = new Map<GroupId, Ledger>();
  readonly #lastFigures = new Map<GroupId, Use>();
  #survey: Survey | undefined;
  #surveyEndMs = 0;
  /** What the last survey has found: `pending` in exact answers, `unflushed` in the others, and `assumed` by rule 5. */
  #found = { stored: noUse(), pending: noUse(), unflushed: noUse(), assumed: noUse() };
  #incompleteSinceMs: number | undefined;
  /** Whether all groups answered the last survey, but one had not finished its first count. */
  #wasCounting = false;
  #lowestUse = noUse();
  /** The splits under which the last figures were reported. */
  #splits = 0;
  #useBeforeRecount: Use | undefined;
  /** Whether the limits have changed, and no exact survey of all groups has found the use of rule 7 yet. */
  hasNewLimits: boolean;

  constructor(quota: Quota, isNew = false) {
    this.prefix = quota.prefix;
    this.#quota = quota;
    this.hasNewLimits = isNew;
  }

  get status(): QuotaStatus {
    return {
      ...this.#quota,
      ...this.#lastUse(),
      isEstimate: this.#survey === undefined || this.#incompleteSinceMs !== undefined,
    };
  }

  #lastUse(): Use {
    return this.#useBeforeRecount ?? [...this.#lastFigures.values()].reduce((sum, use) => addUse(sum, use), noUse());
  }

  setQuota(quota: Quota): void {
    this.hasNewLimits ||= quota.bytesMax !== this.#quota.bytesMax || quota.keysMax !== this.#quota.keysMax;
    this.#quota = quota;
  }

  /**
   * Decides whether the growth fits the quota. `prepared` is what the write's own intents add, which a survey since its
   * arrival has found pending.
   */
  judge(group: GroupId, ballot: number, growth: Use, arrivedMs: number, prepared?: Use, usesSlack = false): Verdict {
    const survey = this.#survey;
    const { stored, pending, unflushed, assumed } = this.#found;
    let verdict: Verdict = 'admit';
    for (const measure of MEASURES) {
      if (growth[measure] === 0 || this.#limitOf(measure) === Infinity) continue;
      if (survey === undefined) return 'wait';
      const limit = usesSlack ? this.#limitWithSlack(measure) : this.#limitOf(measure);
      const room = limit - stored[measure] - growth[measure];
      // Intents may have aborted since, so they count only against writes that were waiting already.
      const isLater = survey.startMs >= arrivedMs;
      const others = pending[measure] - (isLater ? Math.min(pending[measure], prepared?.[measure] ?? 0) : 0);
      const intended = isLater ? others : 0;
      if (survey.isExact && arrivedMs - this.#surveyEndMs < REFUSES_FOR_MS && room < intended)
        return this.#refusal(measure, growth[measure] + intended);
      if (room >= 0 && room < assumed[measure]) return 'blocked';
      if (room < others + unflushed[measure] + assumed[measure] + this.#all.spent[measure]) verdict = 'wait-for-exact';
      else if (verdict === 'admit' && (survey.ballots.get(group) !== ballot || this.#spentShare(group, measure) >= 1))
        verdict = 'wait';
      // An earlier survey may have missed the parts of the last large transaction.
      else if (verdict === 'admit' && prepared !== undefined && !isLater) verdict = 'wait';
    }
    return verdict;
  }

  /** Whether the first count may have ended between the last survey and a write's arrival. */
  mayHaveMissedCount(arrivedMs: number): boolean {
    return this.#wasCounting && this.#survey !== undefined && this.#survey.startMs < arrivedMs;
  }

  /**
   * Counts an admitted write's growth. `settle` must follow once the write is answered. Returns whether the group has
   * spent half of its allowance.
   */
  charge(group: GroupId, growth: Use): boolean {
    this.#all.charge(growth);
    if (this.#useBeforeRecount !== undefined) addUse(this.#useBeforeRecount, growth);
    this.#ledgerOf(group).charge(growth);
    return MEASURES.some((measure) => this.#spentShare(group, measure) >= 1 / 2);
  }

  settle(group: GroupId, growth: Use): void {
    addUse(this.#all.inFlight, growth, -1);
    addUse(this.#ledgerOf(group).inFlight, growth, -1);
  }

  onSurveyStart(): void {
    for (const ledger of [this.#all, ...this.#ledgers.values()]) ledger.spentNext = addUse(noUse(), ledger.inFlight);
  }

  onSurveyEnd(survey: Survey, nowMs: number): void {
    if (survey.splits !== this.#splits) {
      this.#splits = survey.splits;
      this.#useBeforeRecount = this.#lastUse();
      this.#lastFigures.clear();
    }
    const found = { stored: noUse(), pending: noUse(), unflushed: noUse(), assumed: noUse() };
    let isComplete = true;
    for (let group = 1; group <= survey.partitions; group += 1) {
      const use = survey.answers.get(group)?.get(this.prefix);
      const { stored = noUse(), pending = noUse(), isCounted = false } = use ?? {};
      addUse(found.stored, stored);
      addUse(survey.flushed.has(group) ? found.pending : found.unflushed, pending);
      isComplete &&= isCounted;
      if (isCounted) this.#lastFigures.set(group, stored);
      for (const measure of MEASURES) {
        const share = survey.answers.has(group) ? 0 : this.#limitOf(measure) / survey.partitions;
        const likely = Math.max(share, this.#lastFigures.get(group)?.[measure] ?? 0);
        found.assumed[measure] += Math.max(0, likely - stored[measure]);
      }
    }
    if (this.#lastFigures.size === survey.partitions) this.#useBeforeRecount = undefined;
    for (const measure of MEASURES) {
      const uncounted = (this.#useBeforeRecount?.[measure] ?? 0) - found.stored[measure];
      found.assumed[measure] = Math.max(found.assumed[measure], uncounted);
    }
    this.#incompleteSinceMs = isComplete ? undefined : (this.#incompleteSinceMs ?? survey.startMs);
    if (nowMs - (this.#incompleteSinceMs ?? -Infinity) < DISCARDS_FOR_MS) return;
    this.#survey = survey;
    this.#found = found;
    this.#surveyEndMs = nowMs;
    if (isComplete) this.#noteUse(found.stored, survey.flushed.size === survey.partitions);
    this.#wasCounting = !isComplete && survey.answers.size === survey.partitions;
    for (const ledger of [this.#all, ...this.#ledgers.values()]) ledger.spent = addUse(noUse(), ledger.spentNext);
  }

  /** Rule 7. */
  #noteUse(use: Use, isExact: boolean): void {
    if (this.hasNewLimits && isExact) {
      this.#lowestUse = { ...use };
      this.hasNewLimits = false;
    }
    for (const measure of MEASURES) this.#lowestUse[measure] = Math.min(this.#lowestUse[measure], use[measure]);
  }

  #limitOf(measure: keyof Use): number {
    return (measure === 'bytes' ? this.#quota.bytesMax : this.#quota.keysMax) ?? Infinity;
  }

  /** Rule 6. */
  #limitWithSlack(measure: keyof Use): number {
    const limit = this.#limitOf(measure);
    return Math.max(limit, this.#lowestUse[measure]) + Math.max(SLACK_SHARE * limit, SLACK_MIN[measure]) / 2;
  }

  /**
   * The part of its allowance that the group has spent. Under a small limit, the allowances of all groups take at most
   * half of the room.
   */
  #spentShare(group: GroupId, measure: keyof Use): number {
    const limit = this.#limitOf(measure);
    const stored = this.#found.stored[measure];
    const room = (stored < limit ? limit : this.#limitWithSlack(measure)) - stored;
    const allowances = Math.max(SLACK_SHARE * limit, Math.min(SLACK_MIN[measure], room)) / 2;
    return (this.#ledgerOf(group).spent[measure] * (this.#survey?.partitions ?? 1)) / allowances;
  }

  #ledgerOf(group: GroupId): Ledger {
    let ledger = this.#ledgers.get(group);
    if (ledger === undefined) {
      ledger = new Ledger();
      this.#ledgers.set(group, ledger);
    }
    return ledger;
  }

  /**
   * Returns the refusal of a write that exceeds the quota. Clients of every release know `too-large`. They do not retry
   * it, and they split a batch, so that its other writes succeed.
   */
  #refusal(measure: keyof Use, added: number): Refused {
    const show = measure === 'bytes' ? showSize : (keys: number) => pluralize(keys, 'key');
    const use = `${JSON.stringify(this.prefix)} holds ${show(this.#found.stored[measure])}`;
    const limit = `its limit of ${show(this.#limitOf(measure))} has no room for ${show(added)} more`;
    const remedy = 'delete keys, or raise the limit with "kvorum cluster set quota"';
    return limitRefusal('quota', `${QUOTA_REFUSAL}: the prefix ${use}, and ${limit}; ${remedy}`);
  }
}
