/**
 * Asks the leaders of all groups for the use of the quotas: when a write needs that, and at an interval for the status.
 *
 * State: an account for each quota of the layout, the survey in flight, and the clients' queries that wait for a flush.
 * Invariant: surveys do not overlap.
 */
import type { GroupId, GroupReply, GroupRequest } from '@kvorum/common';
import { NO_KEY } from '@kvorum/common';
import type { Quota } from '@kvorum/common/internal';
import { dataGroups, splitsOf } from '@kvorum/common/internal';
import type { GroupReplica, Waiter } from '../../replication/group-replica.ts';
import { notLeader } from '../../messages/replies.ts';
import { PrefixIndex } from '../../state/usage/prefix-index.ts';
import type { Survey } from './quota-account.ts';
import { QuotaAccount } from './quota-account.ts';
import type { FeatureHost } from '../feature-host.ts';

/**
 * The fewest heartbeat rounds between idle surveys. With more partitions than that, a node asks one partition per round
 * on average.
 */
const INTERVAL_ROUNDS_MIN = 10;
const TIMEOUT_ROUNDS = 20;
/**
 * The least time between two flushes of a group for the queries of clients. Their attempts time out after twice that.
 */
const CLIENT_FLUSH_REST_MS = 500;

export class Surveyor {
  readonly #host: FeatureHost;
  readonly #onSurvey: (survey: Survey) => void;
  #quotas: readonly Quota[] | undefined;
  #quotasAtStart: readonly Quota[] | undefined;
  #accounts = new PrefixIndex<QuotaAccount>([]);
  #inFlight: Survey | undefined;
  /** The heartbeat rounds since the last survey began. */
  #rounds = Infinity;
  /** The groups that rest from a flush for a client, each with the reads that share the next one. */
  readonly #resting = new Map<GroupId, (() => void)[]>();

  constructor(host: FeatureHost, onSurvey: (survey: Survey) => void) {
    this.#host = host;
    this.#onSurvey = onSurvey;
  }

  get accounts(): PrefixIndex<QuotaAccount> {
    const { quotas } = this.#host.layout();
    this.#quotasAtStart ??= quotas ?? [];
    if (quotas === this.#quotas) return this.#accounts;
    const known = new Map(this.#accounts.all.map((account) => [account.prefix, account]));
    const accountOf = (quota: Quota): QuotaAccount => {
      const account = known.get(quota.prefix);
      if (account === undefined) return new QuotaAccount(quota, quotas !== this.#quotasAtStart);
      account.setQuota(quota);
      return account;
    };
    this.#quotas = quotas;
    if (this.#inFlight === undefined) this.#rounds = Infinity;
    this.#accounts = new PrefixIndex(quotas?.map(accountOf) ?? []);
    return this.#accounts;
  }

  onHeartbeatRound(): void {
    if (this.accounts.all.length === 0) return;
    this.#rounds += 1;
    if (this.#inFlight !== undefined && this.#rounds > TIMEOUT_ROUNDS) this.#end(this.#inFlight);
    if (this.#rounds >= Math.max(INTERVAL_ROUNDS_MIN, this.#host.layout().groups.length))
      this.start(this.accounts.all.some(({ hasNewLimits }) => hasNewLimits));
  }

  stop(): void {
    this.#resting.clear();
    this.#inFlight = undefined;
  }

  /** Starts a survey, unless one is in flight. */
  start(isExact: boolean): void {
    if (this.#inFlight !== undefined) return;
    const { clock } = this.#host;
    const layout = this.#host.layout();
    const groups = dataGroups(layout);
    const survey = {
      startMs: clock.monotonicMs(),
      isExact,
      partitions: groups.length,
      splits: splitsOf(layout),
      ballots: new Map(),
      answers: new Map(),
      flushed: new Set<GroupId>(),
    };
    for (const account of this.accounts.all) account.onSurveyStart();
    this.#inFlight = survey;
    this.#rounds = 0;
    let left = groups.length;
    for (const group of groups) {
      // A group whose flush outlasts the survey must not count as down, which would stop the writes under every quota.
      if (isExact) this.#ask(survey, group, false);
      this.#ask(survey, group, isExact, () => {
        left -= 1;
        if (left === 0) clock.defer(() => this.#end(survey));
      });
    }
  }

  /** Serves an exact query at a leader: the flush has every write that was acknowledged before the query. */
  serveExact(replica: GroupReplica, request: GroupRequest, waiter: Waiter): void {
    const { group } = replica;
    const read = (): void =>
      this.#host.replicas.get(group) === replica ? replica.submit(request, waiter) : waiter.reply(notLeader(group, 0));
    const reply = (answer: GroupReply): void => {
      if (answer.type === 'refused') waiter.reply(answer);
      // A survey has no budget.
      else if (waiter.budget === undefined || !replica.applied.hasUnflushed) this.#host.flusher.flushAll(read, group);
      else if (this.#resting.get(group)?.push(read) === undefined) this.#flushForClients(group, [read]);
    };
    replica.submit({ type: 'revision', group, atLeast: 0 }, { reply });
  }

  #flushForClients(group: GroupId, reads: readonly (() => void)[]): void {
    const next: (() => void)[] = [];
    this.#resting.set(group, next);
    this.#host.clock.setTimer(CLIENT_FLUSH_REST_MS, () => {
      if (this.#resting.delete(group) && next.length > 0) this.#flushForClients(group, next);
    });
    this.#host.flusher.flushAll(() => reads.forEach((read) => read()), group);
  }

  #ask(survey: Survey, group: GroupId, isExact: boolean, done?: () => unknown): void {
    const replica = this.#host.replicas.get(group);
    const ballot = replica?.serves === true ? replica.term.number : undefined;
    const reply = (answer: GroupReply): void => {
      if (answer.type === 'quota-use' && survey === this.#inFlight && !survey.flushed.has(group)) {
        if (isExact) survey.flushed.add(group);
        survey.answers.set(group, new Map(answer.uses.map((use) => [use.prefix, use])));
        if (answer.served.ballot === ballot) survey.ballots.set(group, ballot);
      }
      done?.();
    };
    const query = { type: 'quota-use', key: NO_KEY, epoch: 0, isExact } as const;
    this.#host.sendToLeader({ type: 'read', group, splits: survey.splits, query }, { reply });
  }

  #end(survey: Survey): void {
    if (survey !== this.#inFlight) return;
    this.#inFlight = undefined;
    const nowMs = this.#host.clock.monotonicMs();
    for (const account of this.accounts.all) account.onSurveyEnd(survey, nowMs);
    this.#onSurvey(survey);
  }
}
