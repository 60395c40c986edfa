/**
 * Follows one target in some groups, across failures of members and changes of the layout.
 *
 * State: each group is served by a stream, waits for its retry, is queued to open a stream, or is parked while the
 * subscription is paused. A stream serves the groups that were placed on one node at the same time, and has their share
 * of the credit.
 *
 * Invariants:
 * 1. The listener gets each group's changes once and in order: a part that does not start where the last one ended is
 *    dropped.
 * 2. If no member has a group's next changes, the listener gets `onReset`, and all groups start again at the present.
 * 3. While paused, no credit is granted and no stream is opened, except to find a starting point. So the bytes that
 *    still arrive are bounded, and a stream's silence proves nothing.
 * 4. Nothing is called back after `close` or `onError`.
 * 5. An attempt counts against the client's pacing until its first progress, or until the back-off after its failure
 *    has passed.
 * 6. A stream names the splits of the last layout that the listener has been told of.
 */
import type {
  CancelTimer,
  Change,
  GroupId,
  Layout,
  NodeId,
  ReplyBody,
  Version,
  WatchEnd,
  WatchProgress,
  WatchStart,
  WatchTarget,
} from '@kvorum/common';
import { copyBytes, decodeChanges, KvorumError } from '@kvorum/common';
import type { LargeCommit } from '@kvorum/common/internal';
import { checkInvariant, countsOf, errorOf, hasPhrase, splitsOf } from '@kvorum/common/internal';
import type { Answer, ReplyStream } from '../links/node-link.ts';
import type { ResetReason } from './followed-group.ts';
import { FollowedGroup } from './followed-group.ts';
import type { WatchHost } from './watch-host.ts';
import { retryDelayMs } from './watch-host.ts';
import type { Service, WatchTraffic } from './watch-traffic.ts';

export interface SubscriptionListener {
  /** All changes in (from, to], often none. A group's first call, also after a reset, says that the group is live. */
  onProgress(group: GroupId, from: Version, to: Version, changes: readonly Change[]): void;
  /**
   * True if the listener still holds changes of an earlier reply. Changes are views of a frame that other streams
   * share, so further ones are then copied, and a slow consumer retains at most one frame.
   */
  hasBacklog?(): boolean;
  /** The group will be followed from `revision`, although no member serves it yet. */
  onStart?(group: GroupId, revision: Version): void;
  /** Changes of `group` are lost. Every group starts again at the present. */
  onReset(group: GroupId, reason: ResetReason): void;
  /**
   * The layout has a further split. The listener must close the subscription if its target has other groups now. A
   * listener without this method gets `onReset`.
   */
  onSplit?(layout: Layout): void;
  /** A group has had no proof of freshness for `watchStaleMs`. Alternates with `onResumed`. */
  onStale?(groups: readonly GroupId[], ageMs: number): void;
  /** No group is stale any more. */
  onResumed?(): void;
  /** The subscription has ended. */
  onError(error: KvorumError): void;
}

/** A listener that also takes the large transactions among the changes. */
export interface ChangeListener extends SubscriptionListener {
  onProgress(
    group: GroupId,
    from: Version,
    to: Version,
    changes: readonly Change[],
    largeCommits?: readonly LargeCommit[],
  ): void;
}

interface Stream {
  readonly node: NodeId;
  readonly groups: Map<GroupId, FollowedGroup>;
  readonly credit: number;
  readonly replies: ReplyStream;
  readonly endOpening: (hasSucceeded?: boolean) => void;
  readonly services: Service[];
  /** The bytes that were received and have not been granted again as credit. */
  usedBytes: number;
  heardMs: number;
}

const NO_CHANGES: readonly Change[] = [];
/** A stream waits this many times longer for a member that is serving its group to other streams. */
const BUSY_MEMBER_PATIENCE = 20;
/** A start that takes longer may be waiting for an intent, which must not hold up the client's writes to other keys. */
const SLOW_START_MS = 500;

export class Subscription {
  readonly target: WatchTarget;
  readonly #host: WatchHost;
  readonly #traffic: WatchTraffic;
  readonly #listener: ChangeListener;
  readonly #onClosed: () => void;
  readonly #onRetry: (() => void) | undefined;
  readonly #groups: readonly FollowedGroup[];
  readonly #streams = new Set<Stream>();
  readonly #retries = new Set<CancelTimer>();
  readonly #stale = new Set<FollowedGroup>();
  #parked: FollowedGroup[] = [];
  #queued: FollowedGroup[] = [];
  /** The time of the first progress. Until then, the subscription may have been waiting in the pacer's queue. */
  #startedMs: number | undefined;
  #isPaused = false;
  /** When the last pause ended. */
  #resumedMs = -Infinity;
  #resets = 0;
  /** The counts in the last layout that the listener has been told of. A recovery may undo a split. */
  #counts: string;
  #splits: number;
  #isClosed = false;

  /**
   * `starts` must follow the host's present layout. The owner calls `onLayout`, and `check` when that is due or soon
   * after `onRetry`.
   */
  constructor(
    host: WatchHost,
    traffic: WatchTraffic,
    target: WatchTarget,
    starts: readonly WatchStart[],
    listener: SubscriptionListener,
    onClosed: () => void,
    onRetry?: () => void,
  ) {
    this.#host = host;
    this.#traffic = traffic;
    this.target = target;
    this.#listener = listener;
    this.#onClosed = onClosed;
    this.#onRetry = onRetry;
    this.#counts = splitCountsOf(host.layout());
    this.#splits = splitsOf(host.layout() ?? {});
    this.#groups = starts.map(({ group, from }) => new FollowedGroup(host, group, from));
    this.#place(this.#groups);
  }

  /** The revision that each group has reached. */
  get positions(): WatchStart[] {
    return this.#groups.map(({ group, revision }) => ({ group, from: revision }));
  }

  /** True while every group is being served, and is not stale. */
  get isSteady(): boolean {
    if (this.#isPaused || this.#stale.size > 0 || this.#queued.length > 0) return false;
    return this.#groups.every((each) => each.isServed);
  }

  /** Copies from a subscription at the same positions whether its revisions are confirmed, and whether it is stale. */
  continueFrom(other: Subscription): void {
    for (const [place, each] of this.#groups.entries()) each.isAccepted = other.#groups[place]?.isAccepted === true;
    if (other.#stale.size > 0) this.markStale();
  }

  /** True if the group has never had a starting point, and waits to ask for one, or has asked in vain for a while. */
  awaitsStart(group: GroupId): boolean {
    const followed = this.#groups.find((each) => each.group === group);
    if (followed === undefined || followed.revision !== undefined || followed.isAccepted || this.#isClosed)
      return false;
    if (this.#queued.includes(followed)) return true;
    return this.#host.clock.monotonicMs() - followed.freshMs >= SLOW_START_MS;
  }

  /** Gives such a group a revision that its leader has confirmed since the subscription was created. */
  startAt(group: GroupId, revision: Version): void {
    if (!this.awaitsStart(group)) return;
    this.#groups.find((each) => each.group === group)?.startAt(revision);
    this.#listener.onStart?.(group, revision);
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    if (!this.#isPaused || this.#isClosed) return;
    this.#isPaused = false;
    this.#resumedMs = this.#host.clock.monotonicMs();
    for (const stream of this.#streams) this.#grant(stream);
    const parked = this.#parked;
    this.#parked = [];
    this.#place(parked);
  }

  /** Counts every group as stale, so that `onResumed` follows once all are fresh. */
  markStale(): void {
    for (const each of this.#groups) this.#stale.add(each);
  }

  /**
   * Reopens the streams of `groups`, because a new stream reports its progress at once. The set is read only when the
   * pacer lets this run.
   */
  requestProgress(groups: ReadonlySet<GroupId>): void {
    if (groups.size === 0) return;
    this.#traffic.openings.run(() => {
      const streams = [...this.#streams].filter((stream) => [...stream.groups.keys()].some((id) => groups.has(id)));
      this.#queued.push(...streams.flatMap((stream) => this.#cancel(stream)));
      this.#placeQueued();
    });
  }

  onLayout(layout: Layout): void {
    const [first] = this.#groups;
    if (first === undefined || splitCountsOf(layout) === this.#counts) return;
    this.#counts = splitCountsOf(layout);
    this.#splits = splitsOf(layout);
    if (this.#listener.onSplit === undefined) this.#reset(first.group, 'split');
    else this.#listener.onSplit(layout);
  }

  /**
   * Reports stale groups, and moves groups away from members that make no progress. Returns when the next check is
   * due, which is at once while a group is overdue or looks for a member.
   */
  check(nowMs: number): number {
    const { watchMoveMs, watchStaleMs } = this.#host.timings;
    let dueMs = Infinity;
    for (const each of this.#groups) {
      each.refresh();
      dueMs = Math.min(dueMs, each.usefulMs + watchMoveMs, each.freshMs + watchStaleMs);
    }
    if (nowMs < dueMs) return this.#groups.some(({ failures }) => failures > 0) ? nowMs : dueMs;
    this.#moveStuckGroups(nowMs);
    this.#reportStaleGroups(nowMs);
    return dueMs;
  }

  fail(error: KvorumError): void {
    if (this.#isClosed) return;
    this.close();
    this.#listener.onError(error);
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#stopAll();
    this.#onClosed();
  }

  #moveStuckGroups(nowMs: number): void {
    const host = this.#host;
    for (const stream of [...this.#streams]) {
      const limitMs = Math.max(host.timings.watchMoveMs, host.attemptTimeoutMs(stream.node));
      if (nowMs - (host.advancedMs?.(stream.node) ?? -Infinity) < limitMs) continue;
      const stuck = [...stream.groups.values()].filter((each) => {
        const service = stream.services[each.group];
        const isMemberBusy = service !== undefined && nowMs - Math.max(service.advancedMs, service.freshMs) < limitMs;
        return this.#waitedMs(each, each.usefulMs, nowMs) >= limitMs * (isMemberBusy ? BUSY_MEMBER_PATIENCE : 1);
      });
      if (stuck.length === 0) continue;
      if (nowMs - stream.heardMs >= limitMs) host.checkConnection(stream.node);
      for (const { group } of stuck) stream.groups.delete(group);
      this.#retry(stuck, stream.node);
      this.#place(this.#cancel(stream));
    }
  }

  /** Groups report at different moments, so those that are nearly stale count too: they belong to the same outage. */
  #reportStaleGroups(nowMs: number): void {
    const { watchMoveMs, watchStaleMs } = this.#host.timings;
    // Waiting to start in a pacer's queue is not an outage, as long as the queue advances.
    if (nowMs - (this.#startedMs ?? this.#traffic.openings.advancedMs) < watchStaleMs) return;
    const late = this.#groups.filter((each) => this.#waitedMs(each, each.freshMs, nowMs) >= watchMoveMs);
    if (this.#isClosed || !late.some((each) => this.#waitedMs(each, each.freshMs, nowMs) >= watchStaleMs)) return;
    const wasStale = this.#stale.size > 0;
    for (const each of late) this.#stale.add(each);
    if (wasStale) return;
    const ageMs = Math.round(nowMs - Math.min(...late.map(({ freshMs }) => freshMs)));
    this.#listener.onStale?.(
      late.map(({ group }) => group),
      ageMs,
    );
  }

  /** The time since `sinceMs` in which a member could have sent something. */
  #waitedMs({ revision }: FollowedGroup, sinceMs: number, nowMs: number): number {
    if (revision === undefined) return nowMs - sinceMs;
    return this.#isPaused ? 0 : nowMs - Math.max(sinceMs, this.#resumedMs);
  }

  #place(groups: readonly FollowedGroup[]): void {
    if (groups.length === 0) return;
    this.#queued.push(...groups);
    this.#traffic.openings.run(this.#placeQueued);
  }

  readonly #placeQueued = (): void => {
    const groups = this.#queued;
    this.#queued = [];
    const byNode = new Map<NodeId, FollowedGroup[]>();
    for (const each of groups) {
      if (this.#isPaused && each.revision !== undefined) {
        this.#parked.push(each);
        continue;
      }
      const { loss } = each;
      if (loss !== undefined) return this.#reset(each.group, loss);
      const node = each.chooseMember();
      if (byNode.get(node)?.push(each) === undefined) byNode.set(node, [each]);
    }
    for (const [node, placed] of byNode) this.#open(node, placed);
  };

  #open(node: NodeId, groups: FollowedGroup[]): void {
    const host = this.#host;
    const nowMs = host.clock.monotonicMs();
    for (const each of groups) each.usefulMs = nowMs;
    if (this.#traffic.isCrowded && !this.#isPaused)
      for (const other of this.#streams) if (other.node === node) groups.push(...this.#cancel(other));
    const credit = Math.ceil((host.timings.watchCreditBytes * groups.length) / this.#groups.length);
    const starts = groups.map(({ group, revision }) => ({ group, from: revision }));
    const stream: Stream = {
      node,
      groups: new Map(groups.map((each) => [each.group, each])),
      credit,
      usedBytes: 0,
      heardMs: nowMs,
      endOpening: this.#traffic.beginOpening(groups.length),
      services: this.#traffic.servicesOf(node),
      replies: host.open(
        node,
        { type: 'watch', target: this.target, groups: starts, splits: this.#splits },
        credit,
        (body, bytes) => this.#onPushed(stream, body, bytes),
        (answer) => this.#onEnded(stream, answer),
      ),
    };
    this.#streams.add(stream);
  }

  #onPushed(stream: Stream, body: ReplyBody, bytes: number): void {
    if (body.type !== 'watched') return;
    stream.heardMs = this.#host.clock.monotonicMs();
    const resets = this.#resets;
    const mustCopy = this.#listener.hasBacklog?.() === true;
    const ended: FollowedGroup[] = [];
    for (const part of body.parts) {
      const followed = stream.groups.get(part.group);
      if (followed === undefined) continue;
      if (part.type === 'ended') {
        stream.groups.delete(part.group);
        ended.push(followed);
        if (!this.#onGroupEnded(followed, stream.node, part.end)) return;
      } else if (part.from === (followed.revision ?? part.from)) this.#onProgress(stream, followed, part, mustCopy);
      else ended.push(...this.#cancel(stream));
    }
    // The listener may have closed the subscription, or resumed it and so caused a reset, which has placed every group.
    if (this.#isClosed || this.#resets !== resets) return;
    this.#retry(ended, stream.node);
    stream.usedBytes += bytes;
    this.#grant(stream);
  }

  #onProgress(stream: Stream, followed: FollowedGroup, part: WatchProgress, mustCopy: boolean): void {
    const { group, from, to } = part;
    const { heardMs: nowMs, services } = stream;
    checkInvariant(from === (followed.revision ?? from) && to >= from, 'delivered revisions have no gap');
    followed.onProgress(part, nowMs, (services[group] ??= { advancedMs: -Infinity, freshMs: -Infinity }));
    stream.endOpening(true);
    this.#startedMs ??= this.#traffic.openings.advancedMs;
    let changes = NO_CHANGES;
    if (part.changes.length > 0) {
      changes = decodeChanges(mustCopy ? copyBytes(part.changes) : part.changes);
      this.#host.observe(group, to);
    }
    this.#listener.onProgress(group, from, to, changes, part.largeCommits);
    if (this.#stale.size === 0 || nowMs - followed.freshMs >= this.#host.timings.watchMoveMs) return;
    if (this.#stale.delete(followed) && this.#stale.size === 0 && !this.#isClosed) this.#listener.onResumed?.();
  }

  /** Returns false if the subscription has failed. */
  #onGroupEnded(followed: FollowedGroup, node: NodeId, end: WatchEnd): boolean {
    if (end.type === 'future' && !followed.isAccepted) {
      const facts = `the cursor is at revision ${followed.revision} of group ${followed.group}, which has only reached revision ${end.revision}`;
      this.fail(new KvorumError('bad-cursor', `${facts}; start a new watch without a cursor`));
      return false;
    }
    // A group that lacks a revision which it once served has lost state.
    if (end.type === 'future') followed.onCompacted(node, 'recovered');
    if (end.type === 'compacted') followed.onCompacted(node, end.reason);
    if (end.type === 'moved') this.#host.refreshLayout();
    return true;
  }

  #onEnded(stream: Stream, answer: Answer): void {
    if (!this.#streams.has(stream)) return;
    if (answer.type === 'reply') {
      const { body } = answer;
      const refusal = body.type === 'refused' ? errorOf(body) : undefined;
      if (refusal !== undefined && this.#isPermanent(refusal, stream)) return this.fail(refusal);
      this.#onPushed(stream, body, 0);
    }
    // In an outage, each of the queued watches would otherwise go through the short back-offs.
    const isOutage = answer.type === 'lost' && this.#traffic.openings.hasBacklog;
    this.#retry(this.#cancel(stream), stream.node, isOutage ? Infinity : undefined);
  }

  #isPermanent({ code, message, retryable }: KvorumError, { groups }: Stream): boolean {
    // The client's writes wait for a new watch, so it must not wait for capacity, or for the end of a restore.
    if (code === 'busy' || (hasPhrase(message, 'unfinished-restore') && this.#startedMs === undefined))
      return [...groups.values()].some((each) => each.isLastChanceToStart);
    // A failover can bring more watches to a connection than it takes. Other members may have capacity.
    if (code === 'limit-exceeded') return this.#startedMs === undefined;
    // One node's refusal of the credentials is not final: see denial.ts.
    if (code === 'unauthenticated') return false;
    return !retryable;
  }

  #grant(stream: Stream): void {
    if (this.#isPaused || stream.usedBytes < stream.credit / 2 || stream.groups.size === 0) return;
    stream.replies.grant(stream.usedBytes);
    stream.usedBytes = 0;
  }

  /** Places the groups again after a back-off, because `node` has failed them. */
  #retry(groups: readonly FollowedGroup[], node: NodeId, failures?: number): void {
    if (groups.length === 0 || this.#isClosed) return;
    const delayMs = retryDelayMs(this.#host, failures ?? Math.min(...groups.map((each) => each.failures)));
    for (const each of groups) each.onFailure(node);
    this.#onRetry?.();
    const endOpening = this.#traffic.beginOpening(groups.length);
    const cancelTimer = this.#host.clock.setTimer(delayMs, () => {
      cancel();
      this.#place(groups);
    });
    const cancel = (): void => {
      this.#retries.delete(cancel);
      cancelTimer();
      endOpening();
    };
    this.#retries.add(cancel);
  }

  #reset(group: GroupId, reason: ResetReason): void {
    this.#resets += 1;
    this.#stopAll();
    for (const each of this.#groups) each.restart();
    this.#listener.onReset(group, reason);
    if (!this.#isClosed) this.#place(this.#groups);
  }

  /** Ends a stream, and returns the groups that it served. */
  #cancel(stream: Stream): FollowedGroup[] {
    const groups = [...stream.groups.values()];
    for (const each of groups) each.onUnserved();
    stream.groups.clear();
    stream.endOpening();
    if (this.#streams.delete(stream)) stream.replies.cancel();
    return groups;
  }

  #stopAll(): void {
    for (const stream of this.#streams) this.#cancel(stream);
    for (const cancel of this.#retries) cancel();
    this.#traffic.openings.cancel(this.#placeQueued);
    this.#queued = [];
    this.#parked = [];
  }
}

/** The counts of partitions as text. It is empty before the first split. */
function splitCountsOf(layout: Layout | undefined): string {
  return layout?.formerCounts === undefined ? '' : countsOf(layout).join();
}
