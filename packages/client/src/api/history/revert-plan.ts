/**
 * The plan of a prefix revert, which is fixed before anything is written, and the reads of the history that it makes.
 *
 * Invariant: every page is checked against the moment, so a history that is trimmed meanwhile fails the revert instead of giving wrong values.
 */
import type { GroupId, KeyRange, Layout, Version } from '@kvorum/common';
import { bytesToMapKey, encodeUtf8, fnv1a, groupsOfPrefix, KvorumError } from '@kvorum/common';
import type { HistoryAnswer, HistoryQuery, HistoryReach } from '@kvorum/common/internal';
import { NEVER, widthLimitsOf } from '@kvorum/common/internal';
import { hasLargeTransactions } from '../../core/procedures/large-transaction.ts';
import { badArgument, badRequest } from '../options/arguments.ts';
import type { ClientContext } from '../context.ts';
import type { CallOptions } from '../key-value.ts';
import { unexpected } from '../calls/results.ts';
import { filterOf, withChecksum } from './read-history.ts';

/** The options of the requests that end a hold. An aborted or failed revert ends its holds too, and should not wait long for that. */
const RELEASE: CallOptions = { timeoutMs: 2000 };

/** What the caller chooses. A plan's text also has the `revisions`. */
export interface Goal {
  readonly toMs: number;
  readonly restoreTtl: boolean;
  readonly revisions?: readonly Version[];
}

export type Page = HistoryAnswer & { readonly reach: HistoryReach; readonly revision: Version };

export class RevertPlan {
  readonly range: KeyRange;
  readonly groups: readonly GroupId[];
  readonly toMs: number;
  readonly restoreTtl: boolean;
  /** The prefixes, as map keys, of which any group lacks a change after the moment. */
  readonly excluded = new Set<string>();
  readonly #context: ClientContext;
  readonly #options: CallOptions;
  readonly #layout: Layout;
  readonly #subject: string;
  /** The revision of each of `groups` at the preview. */
  #revisions: readonly Version[] | undefined;

  /** `goal` may be the text of an earlier plan. */
  constructor(context: ClientContext, options: CallOptions, layout: Layout, range: KeyRange, goal: Goal | string) {
    this.#context = context;
    this.#options = options;
    this.#subject = `${layout.clusterId} ${range.start.join()}`;
    this.range = range;
    this.#layout = layout;
    this.groups = groupsOfPrefix(layout, range.start);
    const { toMs, restoreTtl, revisions } = typeof goal === 'string' ? this.#parse(goal) : goal;
    this.toMs = toMs;
    this.restoreTtl = restoreTtl;
    this.#revisions = revisions;
  }

  /** The plan as the string that callers get. Its checksum ties it to the cluster and the prefix. */
  get text(): string {
    const numbers = [this.toMs, Number(this.restoreTtl), ...(this.#revisions ?? [])];
    return withChecksum(this.#subject, numbers.map((number) => number.toString(36)).join('.'));
  }

  get mayBeLarge(): boolean {
    return hasLargeTransactions(this.#layout);
  }

  /** The most partitions in one transaction. */
  get partitionsMax(): number {
    return widthLimitsOf(this.#layout).partitionsMax;
  }

  revisionOf(group: GroupId): Version {
    return this.#revisions?.[this.groups.indexOf(group)] ?? 0;
  }

  /** Refuses a moment that any group cannot return to, and fixes the revisions of a new plan. */
  async fix(): Promise<void> {
    const pages = await Promise.all(this.groups.map((group) => this.#read(group, { sinceWallMs: NEVER })));
    const reaches = pages.flatMap(({ revision, reach }) => (revision === 0 ? [] : reach));
    // A group that was idle until after a restart seems younger than the cluster.
    const bornMs = reaches.length === 0 ? 0 : Math.min(...reaches.map((reach) => reach.bornMs));
    this.#requireMoment(reaches, bornMs);
    const nowMs = Math.max(this.#context.clock.wallMs(), ...reaches.map((reach) => reach.nowMs));
    if (this.toMs > nowMs) throw badRequest(`${timeText(this.toMs)} is in the future; it is now ${timeText(nowMs)}`);
    this.#revisions ??= pages.map(({ revision }) => revision);
  }

  /** Reads a page of a group's history. The first page of a range waits for the transactions that are writing to it. */
  async page(group: GroupId, query: Partial<HistoryQuery>): Promise<Page> {
    const page = await this.#read(group, query);
    if (page.revision > 0) this.#requireMoment([page.reach]);
    return page;
  }

  /** Begins, renews or ends the hold on the history of every group. */
  async hold(isHeld: boolean): Promise<void> {
    const { start: key, end } = this.range;
    const id = fnv1a(encodeUtf8(`${this.#subject} ${this.toMs}`));
    const command = { type: 'history-hold', key, end, id, isHeld } as const;
    const options = isHeld ? this.#options : RELEASE;
    const sent = this.groups.map((group) => this.#context.submit(command, options, undefined, group));
    await Promise.allSettled(sent);
    await Promise.all(sent);
  }

  async #read(group: GroupId, part: Partial<HistoryQuery>): Promise<Page> {
    const query = { ...filterOf(this.range, Infinity), before: undefined, ...part, isDetailed: true } as const;
    const { reply } = await this.#context.submit(query, this.#options, undefined, group);
    if (reply.type !== 'history' || reply.reach === undefined) throw unexpected(reply);
    for (const { prefix, timeMs } of reply.reach.gaps) if (timeMs > this.toMs) this.excluded.add(bytesToMapKey(prefix));
    return { ...reply, reach: reply.reach, revision: reply.served.revision };
  }

  #requireMoment(reaches: readonly HistoryReach[], bornMs = 0): void {
    const sinceMs = Math.max(bornMs, ...reaches.map((reach) => reach.sinceMs));
    const behind = reaches.find((reach) => reach.nowMs < reach.sinceMs);
    if (this.toMs >= sinceMs && behind === undefined) return;
    const message =
      sinceMs === NEVER
        ? 'the cluster is not recording a history: it is off, or a disk is nearly full; "kvorum cluster set history" shows the settings'
        : behind !== undefined
          ? `the leaders' clocks have stepped back from ${timeText(behind.sinceMs)}, so no moment is reliable until they pass that time again, or the earlier changes are trimmed or purged`
          : `the history does not reach back to ${timeText(this.toMs)}; the earliest moment is ${timeText(sinceMs)}`;
    throw new KvorumError('not-in-history', message);
  }

  #parse(text: string): Goal {
    const body = text.slice(0, text.indexOf('-'));
    const isValid = /^[\da-z]{1,10}\.[01](\.[\da-z]{1,11})+$/.test(body) && text === withChecksum(this.#subject, body);
    const [toMs = 0, restoreTtl, ...revisions] = body.split('.').map((part) => parseInt(part, 36));
    if (isValid && revisions.length === this.groups.length) return { toMs, restoreTtl: restoreTtl === 1, revisions };
    throw badArgument('the plan must be that of a revert of the same prefix in the same cluster', text);
  }
}

function timeText(timeMs: number): string {
  return new Date(timeMs).toISOString();
}
