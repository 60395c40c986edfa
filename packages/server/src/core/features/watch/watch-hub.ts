/**
 * Serves the watches of a node. At the end of a turn it matches the new changes, sends them, reports progress, and
 * trims the rings.
 *
 * Each replica has a ring of recent changes (change-ring.ts), and a feed for each watched target (feed.ts). A
 * subscription is a cursor into a feed, and a watch has one subscription per group.
 *
 * State: the groups, the watches, and the work that is left for the next turn. Invariants: nothing is matched or sent
 * while a replica applies entries; each of the three stages spends about `watchBytesPerTurnMax` in a turn at most;
 * a watch gets nothing from a replica with another number of splits; without watches no timer runs.
 */
import type {
  CancelTimer,
  Counter,
  Gauge,
  GroupId,
  Version,
  WatchEnd,
  WatchRequest,
  WatchTarget,
} from '@kvorum/common';
import { Arena, WATCH_PROGRESS_MS } from '@kvorum/common';
import { Holdings } from '@kvorum/common/internal';
import { instantOf } from '../../support/instant.ts';
import type { GroupReplica, Waiter } from '../../replication/group-replica.ts';
import type { Refused } from '../../messages/replies.ts';
import { limitRefusal, refusal, refusalOf } from '../../messages/replies.ts';
import type { Responder } from '../../requests/responder.ts';
import { ChangeRing } from './change-ring.ts';
import type { ChangeSink } from '../../state/change-sink.ts';
import { RESTORE_UNFINISHED } from '../../state/restore-gate.ts';
import { checkWatch, isLeaseFeed } from './check-watch.ts';
import type { RevisionQuery } from './confirmations.ts';
import { HistoryReader } from './history-reader.ts';
import { ProgressRound } from './progress-round.ts';
import { RingBudget } from './ring-budget.ts';
import { SendQueue } from './send-queue.ts';
import type { Turn } from './subscription.ts';
import type { WatchLink, WatchOwner } from './watch.ts';
import { Watch } from './watch.ts';
import { WatchedGroup } from './watched-group.ts';
import type { FeatureHost } from '../feature-host.ts';

/** A connection does not report when it drains, so congested ones are polled: soon at first, then less often. */
const POLL_MS = { min: 1, max: 64 };
/** How often a node that trails its leaders sends its watchers to other members. */
const SHED_INTERVAL_MS = 5000;
/**
 * The share of a group's limit for a ring of expiries that nobody reads. It only bridges a move from another member.
 */
const UNREAD_EXPIRIES_SHARE = 1 / 8;
const REMEDY = 'close some, or watch a common prefix';

export class WatchHub implements WatchOwner {
  readonly #host: FeatureHost;
  readonly #groups = new Map<GroupId, WatchedGroup>();
  readonly #watches = new Set<Watch>();
  readonly #watchesByLink = new Map<WatchLink, number>();
  /** Counted apart, so that a client's leases leave the whole limit to the application's watches. */
  readonly #leaseWatchesByLink = new Map<WatchLink, number>();
  #subscriptions = 0;
  readonly #shares = new Holdings<Watch>();
  readonly #queue = new SendQueue();
  readonly #budget: RingBudget;
  readonly #arena = new Arena();
  /** The watched groups that have something to do, and all groups whose ring has changed. */
  readonly #awake = new Set<WatchedGroup>();
  readonly #uncharged = new Set<WatchedGroup>();
  #round: ProgressRound | undefined;
  #cancelTick: CancelTimer | undefined;
  #cancelPoll: CancelTimer | undefined;
  #pollMs = POLL_MS.min;
  #shedMs = -Infinity;
  #isStopped = false;
  readonly #open: Gauge;
  readonly #sentChanges: Counter;

  constructor(host: FeatureHost) {
    const { metrics, settings } = host;
    this.#host = host;
    const partitions = (): number => host.layout().groups.length - 1;
    this.#budget = new RingBudget(settings.limits, partitions, metrics.gauge('watch_history_bytes'));
    this.#open = metrics.gauge('watches');
    this.#sentChanges = metrics.counter('watch_changes_sent_total');
  }

  /** Calls `create` to open the group's replica with a sink for its changes. */
  openGroup<Replica extends Pick<GroupReplica, 'applied' | 'hasState'>>(
    id: GroupId,
    create: (changes: ChangeSink) => Replica,
  ): Replica {
    const onReset = (): void => this.onApplied(id);
    const expiries = new ChangeRing(onReset);
    const ring = new ChangeRing(onReset, expiries);
    const replica = create(ring);
    if (!replica.hasState) return replica;
    ring.reset(replica.applied.revision, 'restarted');
    const reader = new HistoryReader(this.#host.stateStorage);
    const query: RevisionQuery = (done) => this.#queryRevision(id, done);
    this.#groups.set(id, new WatchedGroup(id, ring, expiries, reader, replica.applied, query));
    return replica;
  }

  onReplicaClosed(id: GroupId): void {
    const group = this.#groups.get(id);
    if (group === undefined) return;
    this.#groups.delete(id);
    this.#awake.delete(group);
    this.#uncharged.delete(group);
    this.#budget.forget(group.expiryFeeds.ring);
    this.#budget.forget(group.feeds.ring);
    group.endAll(this.#whyNotServed(id));
  }

  /** @internal */
  isWatched(id: GroupId): boolean {
    return this.#watches.size > 0 && this.#groups.get(id)?.isWatched === true;
  }

  /** The group has applied entries in this turn. */
  onApplied(id: GroupId): void {
    const group = this.#groups.get(id);
    if (group === undefined) return;
    this.#uncharged.add(group);
    this.#host.turnListeners.add(this);
    if (this.isWatched(id)) this.#awake.add(group);
  }

  start(request: WatchRequest, responder: Responder, link: WatchLink): void {
    const { clock, settings, protocols } = this.#host;
    const refused =
      checkWatch(request, this.#host.layout(), protocols, settings.limits) ?? this.#admit(request, responder, link);
    if (refused !== undefined) return responder.reply(refused);
    const watch = new Watch(request, responder, link, this);
    this.#watches.add(watch);
    this.#shares.set(watch, link.usage.holder, this.#weightOf(request));
    link.usage.watches += 1;
    const counts = this.#countsOf(request.target);
    counts.set(link, (counts.get(link) ?? 0) + 1);
    this.#subscriptions += request.groups.length;
    this.#open.set(this.#watches.size);
    if (this.#cancelTick === undefined) this.#scheduleTick(true);
    const now = instantOf(clock);
    for (const { group: id, from } of request.groups) {
      // A reply may find that the connection is not being read, and close it.
      if (responder.isAbandoned()) return;
      const group = this.#isMember(id) ? this.#groups.get(id) : undefined;
      const misrouted = group?.endOfMisrouted(watch, this.#host.layout().epoch);
      if (group === undefined || misrouted !== undefined) watch.end(id, misrouted ?? this.#whyNotServed(id));
      else {
        // The replica must apply what it has deferred.
        if (!group.isWatched) this.#host.loop.wake(id);
        group.add(watch, from, now, settings.timings.watchStartMsMax);
        this.#wake(group);
      }
    }
  }

  endTurn(): void {
    if (this.#watches.size > 0 || this.#round !== undefined) this.#serve();
    for (const group of this.#uncharged) {
      const { feeds, expiryFeeds } = group;
      this.#uncharged.delete(group);
      this.#budget.charge(feeds.ring);
      const hasHadExpiries = expiryFeeds.ring.end > 0;
      if (hasHadExpiries) this.#budget.charge(expiryFeeds.ring, expiryFeeds.isEmpty ? UNREAD_EXPIRIES_SHARE : 1);
    }
    if (this.#watches.size === 0) this.#host.turnListeners.delete(this);
  }

  #serve(): void {
    if (this.#queue.hasCongested) this.#queue.retryCongested();
    if (this.#hasWork()) this.#work();
    if (this.#queue.hasCongested) this.#pollLater();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelTick?.();
    this.#cancelPoll?.();
  }

  // ---- WatchOwner ----

  onReady(watch: Watch): void {
    this.#queue.add(watch);
    this.#schedule();
  }

  onGroupEnded(watch: Watch, group: GroupId, end: WatchEnd | undefined): void {
    this.#groups.get(group)?.delete(watch);
    this.#subscriptions -= 1;
    if (end !== undefined) this.#host.metrics.counter('watch_subscriptions_ended_total', { reason: end.type }).add(1);
  }

  onClosed(watch: Watch): void {
    const counts = this.#countsOf(watch.target);
    const left = (counts.get(watch.link) as number) - 1;
    if (left === 0) counts.delete(watch.link);
    else counts.set(watch.link, left);
    this.#watches.delete(watch);
    this.#shares.delete(watch);
    watch.link.usage.watches -= 1;
    this.#queue.delete(watch);
    this.#open.set(this.#watches.size);
  }

  #countsOf(target: WatchTarget): Map<WatchLink, number> {
    return isLeaseFeed(target) ? this.#leaseWatchesByLink : this.#watchesByLink;
  }

  /**
   * Returns the refusal of a watch, if any. On a full node, the largest holder loses its oldest watches to a client
   * that is below its share.
   */
  #admit(request: WatchRequest, responder: Responder, link: WatchLink): Refused | undefined {
    const { watchesPerConnectionMax } = this.#host.settings.limits;
    if (responder.credit === 0) return refusal('bad-request', 'a watch is a stream and needs initial credit');
    if (request.groups.some(({ group }) => this.#groups.get(group)?.refuses(request.target) === true))
      return refusalOf(RESTORE_UNFINISHED);
    if ((this.#countsOf(request.target).get(link) ?? 0) >= watchesPerConnectionMax) {
      const message = `the connection has reached its limit of ${watchesPerConnectionMax} watches; ${REMEDY}`;
      return limitRefusal('watches', message);
    }
    for (let limit = this.#limitReachedBy(request); limit !== undefined; limit = this.#limitReachedBy(request)) {
      const refused = refusal('busy', `the node has reached its limit of ${limit}; ${REMEDY}`);
      const [victim] = this.#shares.yielding(link.usage.holder, this.#weightOf(request));
      (victim?.link ?? link).usage.onRefused('watches');
      if (victim === undefined) return refused;
      victim.displace(refused);
    }
    return undefined;
  }

  #limitReachedBy({ groups }: WatchRequest): string | undefined {
    const { watchesPerNodeMax, subscriptionsPerNodeMax } = this.#host.settings.limits;
    if (this.#watches.size >= watchesPerNodeMax) return `${watchesPerNodeMax} watches`;
    const hasTooManyGroups = this.#subscriptions + groups.length > subscriptionsPerNodeMax;
    return hasTooManyGroups ? `${subscriptionsPerNodeMax} watched groups` : undefined;
  }

  /**
   * A watch's weight in fair sharing: its share of the limit on watches or of that on subscriptions, whichever is
   * larger.
   */
  #weightOf({ groups }: WatchRequest): number {
    const { watchesPerNodeMax, subscriptionsPerNodeMax } = this.#host.settings.limits;
    return Math.max(1, Math.ceil((groups.length * watchesPerNodeMax) / subscriptionsPerNodeMax));
  }

  #isMember(group: GroupId): boolean {
    return this.#host.layout().groups[group]?.members.includes(this.#host.self) === true;
  }

  #whyNotServed(group: GroupId): WatchEnd {
    return this.#isMember(group) ? { type: 'unavailable' } : { type: 'moved', epoch: this.#host.layout().epoch };
  }

  #queryRevision(id: GroupId, done: (revision: Version) => void): void {
    const reply: Waiter['reply'] = (answer) => {
      // The next tick repeats a query that was refused.
      if (answer.type !== 'revision') return;
      done(answer.served.revision);
      const group = this.#groups.get(id);
      if (group?.hasStarts === true) this.#wake(group);
    };
    this.#host.sendToLeader({ type: 'revision', group: id, atLeast: 0 }, { reply });
  }

  /** Schedules a call of `endTurn`. */
  #schedule(): void {
    this.#host.turnListeners.add(this);
    this.#host.loop.schedule();
  }

  #wake(group: WatchedGroup): void {
    this.#awake.add(group);
    this.#schedule();
  }

  #hasWork(): boolean {
    return this.#awake.size > 0 || this.#queue.hasWork || this.#round !== undefined;
  }

  #work(): void {
    const { clock, settings } = this.#host;
    const costMax = settings.limits.watchBytesPerTurnMax;
    const turn: Turn = { now: instantOf(clock), arena: this.#arena, batches: new Map(), cost: 0, sentChanges: 0 };
    for (const group of this.#awake) group.endOutdated(this.#host.layout().epoch);
    this.#match(turn, costMax);
    turn.cost = 0;
    const hasFilledLink = this.#queue.serve(turn, costMax);
    turn.cost = 0;
    if (this.#round?.proceed(turn, costMax) === true) this.#round = undefined;
    this.#sentChanges.add(turn.sentChanges);
    if (hasFilledLink) this.#restartPolling();
    // A connection often takes a whole frame at once, and has room again in the next turn.
    if (hasFilledLink || this.#hasWork()) clock.defer(() => this.#schedule());
  }

  /** A group that is not done goes to the back, so that a busy one starves no other. */
  #match(turn: Turn, costMax: number): void {
    for (const group of this.#awake) {
      if (turn.cost >= costMax) return;
      this.#awake.delete(group);
      group.step(turn.now);
      turn.cost += group.expiryFeeds.match(costMax - turn.cost);
      turn.cost += group.feeds.match(costMax - turn.cost);
      if (group.feeds.isBehind || group.expiryFeeds.isBehind) this.#awake.add(group);
    }
  }

  /** Ticks alternate: one asks the leaders, and the next reports progress with their answers. */
  #scheduleTick(reports: boolean): void {
    if (this.#isStopped) return;
    this.#cancelTick = this.#host.clock.setTimer(WATCH_PROGRESS_MS / 2, () => {
      this.#cancelTick = undefined;
      if (this.#watches.size === 0) return;
      this.#scheduleTick(!reports);
      this.#shedTrailingGroups();
      if (reports) this.#round ??= new ProgressRound(this.#watches.values(), this.#watchesByLink);
      for (const group of this.#groups.values()) {
        if (reports ? !group.hasStarts : !group.isWatched) continue;
        group.refresh();
        this.#awake.add(group);
      }
      this.#schedule();
    });
  }

  /** Ends the subscriptions that this node delays. None is refused, because a client may reach no other member. */
  #shedTrailingGroups(): void {
    const nowMs = this.#host.clock.monotonicMs();
    if (nowMs - this.#shedMs < SHED_INTERVAL_MS) return;
    for (const [id, group] of this.#groups) {
      if (!group.isWatched || !this.#host.trailsLeader(id)) continue;
      group.endAll({ type: 'unavailable' });
      this.#shedMs = nowMs;
    }
  }

  #restartPolling(): void {
    this.#cancelPoll?.();
    this.#cancelPoll = undefined;
    this.#pollMs = POLL_MS.min;
  }

  #pollLater(): void {
    this.#cancelPoll ??= this.#host.clock.setTimer(this.#pollMs, () => {
      this.#cancelPoll = undefined;
      this.#pollMs = Math.min(2 * this.#pollMs, POLL_MS.max);
      this.#schedule();
    });
  }
}
