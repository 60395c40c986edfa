/**
 * The plan of a prefix revert, which is fixed before anything is written, and the reads of the history that it makes.
 *
 * Invariant: every page is checked against the moment, so a history that is trimmed meanwhile fails the revert instead
 * of giving wrong values.
 */
import type { GroupId, KeyRange, Layout, Version } from '@kvorum/common';
import { bytesToMapKey, encodeUtf8, fnv1a, groupsOfPrefix, KvorumError } from '@kvorum/common';
import type { HistoryQuery, HistoryReach } from '@kvorum/common/internal';
import { ancestorOf, countsOf, layoutAfter, lineageOf, NEVER, splitsOf } from '@kvorum/common/internal';
import { badArgument, badRequest } from '../calls/options/arguments.ts';
import type { ClientContext } from '../calls/context.ts';
import type { CallOptions } from '../calls/key-value.ts';
import { fillingKeysText } from './filling-keys.ts';
import { PageStore } from '../attachments/page-store.ts';
import { withChecksum } from './history-cursor.ts';
import { filterOf } from './read-history.ts';
import type { DetailedPage } from './read-page.ts';
import { readDetailedPage } from './read-page.ts';
import type { ClientScope } from '../calls/client-scope.ts';
import { layoutWithLog } from '../calls/current-layout.ts';
import { layoutWithSplits, Partition } from '../partitions/partition.ts';
import { inOneLayout } from '../partitions/walk.ts';

/**
 * The options of the requests that end a hold. An aborted or failed revert ends its holds too, and should not wait long
 * for that.
 */
const RELEASE: CallOptions = { timeoutMs: 2000 };
const NAMED_GROUPS_MAX = 16;
/** The bits of the flags in a plan's text. */
const RESTORE_TTL = 1;
const PARTIAL = 2;
/** What each split adds to those flags. */
const SPLIT = 4;

/** What the caller chooses. A plan's text also has the `revisions`. */
export interface Goal {
  readonly toMs: number;
  readonly restoreTtl: boolean;
  readonly isPartial?: boolean;
  readonly revisions?: readonly Version[];
}

export class RevertPlan {
  readonly range: KeyRange;
  readonly toMs: number;
  readonly restoreTtl: boolean;
  /** The prefixes, as map keys, of which any group lacks a change after the moment. */
  readonly excluded = new Set<string>();
  readonly pages: PageStore;
  /** Whether the revert leaves out the groups whose history does not reach back to the moment. */
  isPartial: boolean;
  /** The groups that it leaves out. */
  skippedGroups: readonly GroupId[] = [];
  readonly #scope: ClientScope;
  readonly #context: ClientContext;
  readonly #options: CallOptions;
  readonly #subject: string;
  #layout: Layout;
  #groups: readonly GroupId[];
  /** The revision of each of `#groups` at the preview. */
  #revisions: readonly Version[] | undefined;

  /** `goal` may be the text of an earlier plan. */
  static async open(
    scope: ClientScope,
    options: CallOptions,
    range: KeyRange,
    goal: Goal | string,
  ): Promise<RevertPlan> {
    await layoutWithLog(scope.context, 'a revert of a prefix', options);
    const layout = await layoutWithSplits(scope.context, typeof goal === 'string' ? splitsOfPlan(goal) : 0, options);
    return new RevertPlan(scope, options, layout, range, goal);
  }

  private constructor(scope: ClientScope, options: CallOptions, layout: Layout, range: KeyRange, goal: Goal | string) {
    this.#scope = scope;
    this.#context = scope.context;
    this.#options = options;
    this.#subject = `${layout.clusterId} ${range.start.join()}`;
    this.range = range;
    this.#layout = typeof goal === 'string' ? layoutAfter(layout, splitsOfPlan(goal)) : layout;
    this.#groups = groupsOfPrefix(this.#layout, range.start);
    const {
      toMs,
      restoreTtl,
      isPartial = false,
      revisions,
    } = typeof goal === 'string' ? this.#parse(goal, layout) : goal;
    this.toMs = toMs;
    this.isPartial = isPartial;
    this.pages = new PageStore(scope.context, options);
    this.restoreTtl = restoreTtl;
    this.#revisions = revisions;
    this.#adopt(layout);
  }

  /** The partitions that may have keys of the range. They do not change after `fix`. */
  get partitions(): Partition[] {
    return Partition.all(this.#layout, this.#groups);
  }

  /** The plan as the string that callers get. Its checksum ties it to the cluster and the prefix. */
  get text(): string {
    const flags = (this.restoreTtl ? RESTORE_TTL : 0) | (this.isPartial ? PARTIAL : 0);
    const numbers = [this.toMs, flags + SPLIT * splitsOf(this.#layout), ...(this.#revisions ?? [])];
    return withChecksum(this.#subject, numbers.map((number) => number.toString(36)).join('.'));
  }

  revisionOf(group: GroupId): Version {
    return this.#revisions?.[this.#groups.indexOf(group)] ?? 0;
  }

  /**
   * Refuses a moment that any group cannot return to, unless the plan is partial, and fixes the revisions of a new
   * plan.
   */
  async fix(): Promise<void> {
    const pages = await inOneLayout(this.#context, this.#options, (layout) => {
      this.#adopt(layout);
      return Promise.all(this.partitions.map((partition) => this.#read(partition, { sinceWallMs: NEVER })));
    });
    const reaches = pages.flatMap(({ revision, reach }) => (revision === 0 ? [] : reach));
    // A group that was idle until after a restart seems younger than the cluster.
    const bornMs = reaches.length === 0 ? 0 : Math.min(...reaches.map((reach) => reach.bornMs));
    const short = this.partitions.filter((_, place) => !this.#reachesMoment(pages[place] as DetailedPage));
    const hasRest = short.length < this.#groups.length && this.toMs >= bornMs;
    if (this.isPartial && hasRest) this.skippedGroups = short.map(({ group }) => group);
    else if (short.length > 0 || this.toMs < bornMs) throw await this.#refusal(short, reaches, hasRest, bornMs);
    const nowMs = Math.max(this.#context.clock.wallMs(), ...reaches.map((reach) => reach.nowMs));
    if (this.toMs > nowMs) throw badRequest(`${timeText(this.toMs)} is in the future; it is now ${timeText(nowMs)}`);
    this.#revisions ??= pages.map(({ revision }) => revision);
  }

  /** Reads a page of a group's history. The first page of a range waits for the transactions that are writing to it. */
  async page(partition: Partition, query: Partial<HistoryQuery>): Promise<DetailedPage> {
    const page = await this.#read(partition, query);
    if (!this.#reachesMoment(page)) throw await this.#refusal([partition], [page.reach], this.#groups.length > 1);
    return page;
  }

  /** Begins, renews or ends the hold on the history of every group, and of the ancestors with its older changes. */
  async hold(isHeld: boolean): Promise<void> {
    const { start: key, end } = this.range;
    const id = fnv1a(encodeUtf8(`${this.#subject} ${this.toMs}`));
    const command = { type: 'history-hold', key, end, id, isHeld } as const;
    const options = isHeld ? this.#options : RELEASE;
    await inOneLayout(this.#context, options, async (layout) => {
      const partitions = Partition.all(layout, withAncestors(layout, groupsOfPrefix(layout, key)));
      const sent = partitions.map((partition) => partition.submit(this.#context, command, options));
      await Promise.allSettled(sent);
      await Promise.all(sent);
    });
  }

  /** Moves the plan to a layout with further splits. An heir's revisions continue those of its parent. */
  #adopt(layout: Layout): void {
    const counts = countsOf(layout);
    const groups = groupsOfPrefix(layout, this.range.start);
    this.#revisions &&= groups.map((group) => this.revisionOf(ancestorOf(counts, group, splitsOf(this.#layout))));
    this.#layout = layout;
    this.#groups = groups;
  }

  async #read(partition: Partition, part: Partial<HistoryQuery>): Promise<DetailedPage> {
    const query = { ...filterOf(this.range, Infinity), before: undefined, ...part, hasDeadlines: true } as const;
    const page = await readDetailedPage(this.#context, this.#options, partition, query);
    for (const { prefix, timeMs } of page.reach.gaps) if (timeMs > this.toMs) this.excluded.add(bytesToMapKey(prefix));
    return page;
  }

  #reachesMoment({ revision, reach }: DetailedPage): boolean {
    return revision === 0 || (this.toMs >= reach.sinceMs && reach.nowMs >= reach.sinceMs);
  }

  /** Explains why the `short` groups cannot return to the moment. `hasRest` is whether other groups can. */
  async #refusal(
    short: readonly Partition[],
    reaches: readonly HistoryReach[],
    hasRest: boolean,
    bornMs = 0,
  ): Promise<KvorumError> {
    const sinceMs = Math.max(bornMs, ...reaches.map((reach) => reach.sinceMs));
    const behind = reaches.find((reach) => reach.nowMs < reach.sinceMs);
    const where = hasRest ? ` in ${partitionsText(short)}` : '';
    const partial = hasRest ? '--partial (the option partial) reverts the other partitions, and ' : '';
    const remedy = `${partial}"kvorum client restore BACKUP --prefix PREFIX --overwrite" takes the keys from a backup made before that moment`;
    const refusal = (...clauses: (string | undefined)[]) =>
      new KvorumError('not-in-history', clauses.filter((clause) => clause !== undefined).join('; '));
    if (sinceMs === NEVER)
      return refusal(
        `the cluster is not recording a history${where}: it is off, or a disk is nearly full`,
        '"kvorum cluster set history" shows the settings',
        remedy,
      );
    if (behind !== undefined)
      return refusal(
        `the leaders' clocks have stepped back from ${timeText(behind.sinceMs)}${where}, so no moment is reliable until they pass that time again, or the earlier changes are trimmed or purged`,
        remedy,
      );
    const cause = `the history does not reach back to ${timeText(this.toMs)}`;
    const earliest = `the earliest moment is ${timeText(sinceMs)}`;
    if (this.toMs < bornMs) return refusal(cause, earliest);
    const filling = await fillingKeysText(this.#scope, this.#options, short, this.range);
    return refusal(`${cause} in ${partitionsText(short)}`, filling, remedy, earliest);
  }

  #parse(text: string, layout: Layout): Goal {
    const body = text.slice(0, text.indexOf('-'));
    const isValid =
      /^[\da-z]{1,10}\.[\da-z]{1,2}(\.[\da-z]{1,11})+$/.test(body) && text === withChecksum(this.#subject, body);
    const [toMs = 0, flags = 0, ...revisions] = numbersIn(body);
    if (isValid && splitsOfPlan(text) <= splitsOf(layout) && revisions.length === this.#groups.length)
      return { toMs, restoreTtl: (flags & RESTORE_TTL) !== 0, isPartial: (flags & PARTIAL) !== 0, revisions };
    throw badArgument('the plan must be that of a revert of the same prefix in the same cluster', text);
  }
}

/** The number of splits after which the plan with this text was made. It does not validate the text. */
function splitsOfPlan(text: string): number {
  return Math.floor((numbersIn(text)[1] || 0) / SPLIT);
}

function numbersIn(text: string): number[] {
  return text.split('.').map((part) => parseInt(part, 36));
}

function withAncestors(layout: Layout, groups: readonly GroupId[]): GroupId[] {
  return [...new Set(groups.flatMap((group) => lineageOf(layout, group)))];
}

function partitionsText(partitions: readonly Partition[]): string {
  const groups = partitions.map(({ group }) => group);
  const more = groups.length > NAMED_GROUPS_MAX ? ` and ${groups.length - NAMED_GROUPS_MAX} more` : '';
  return `partition${groups.length > 1 ? 's' : ''} ${groups.slice(0, NAMED_GROUPS_MAX).join(', ')}${more}`;
}

function timeText(timeMs: number): string {
  return new Date(timeMs).toISOString();
}
