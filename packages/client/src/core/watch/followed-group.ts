/**
 * One group of a subscription: how far it has been received, how fresh that is, and which member to ask next.
 *
 * Invariants: `revision` only grows, except that `restart` clears it. History counts as lost only once every member has
 * denied having it, or has been tried in vain for `watchSearchMs`.
 */
import type { FloorReason, GroupId, NodeId, Version, WatchProgress } from '@kvorum/common';
import { isCaughtUp, leaderOrder } from '@kvorum/common/internal';
import type { WatchHost } from './watch-host.ts';
import type { Service } from './watch-traffic.ts';

export type ResetReason = 'compacted' | 'recovered' | 'split';

export class FollowedGroup {
  readonly group: GroupId;
  /** Every change up to here has been received. Undefined until a member has named the starting point. */
  revision: Version | undefined;
  /** Whether a member has confirmed `revision`, which may come from the caller's cursor. */
  isAccepted = false;
  /** The latest time at which `revision` is known to have been current; at first, the start of the subscription. */
  freshMs: number;
  /** The latest time at which the present member was chosen, advanced the group or proved its freshness. */
  usefulMs: number;
  /**
   * The service of the present stream, while its last part was caught up: the group is then as fresh as any on that
   * connection.
   */
  service: Service | undefined;
  /** Failed attempts since the last useful part. */
  failures = 0;
  readonly #host: WatchHost;
  /** The members that have failed in this round. */
  readonly #tried = new Set<NodeId>();
  /** The search for a member that has the changes after `revision`; undefined until one lacks them. */
  #search: { readonly sinceMs: number; readonly lacking: Set<NodeId>; readonly asked: Set<NodeId> } | undefined;
  #isRecovered = false;

  constructor(host: WatchHost, group: GroupId, from: Version | undefined) {
    this.#host = host;
    this.group = group;
    this.revision = from;
    this.freshMs = this.usefulMs = host.clock.monotonicMs();
  }

  /** Why no member can continue from `revision`; undefined while one may. */
  get loss(): ResetReason | undefined {
    if (this.#isRecovered) return 'recovered';
    if (this.#search === undefined) return undefined;
    const { sinceMs, lacking, asked } = this.#search;
    const host = this.#host;
    const searchMs = Math.max(host.timings.watchSearchMs, ...this.#members.map((node) => host.attemptTimeoutMs(node)));
    const isOver = host.clock.monotonicMs() - sinceMs >= searchMs;
    return this.#members.every((node) => (isOver ? asked : lacking).has(node)) ? 'compacted' : undefined;
  }

  /** True if the group has never had a starting point, and the present member is the last one to be asked for it. */
  get isLastChanceToStart(): boolean {
    return this.revision === undefined && !this.isAccepted && this.failures + 1 >= this.#members.length;
  }

  get isServed(): boolean {
    return this.isAccepted && this.revision !== undefined && this.failures === 0;
  }

  /** The likeliest leader comes first. */
  get #members(): readonly NodeId[] {
    const layout = this.#host.layout();
    return layout === undefined ? [] : leaderOrder(layout, layout.groups[this.group]?.members ?? []);
  }

  /** Prefers the leader, which learns of changes first; after a failure, the members take turns. */
  chooseMember(): NodeId {
    const host = this.#host;
    const candidates = this.#members.filter((node) => this.#search?.lacking.has(node) !== true);
    if (candidates.every((node) => this.#tried.has(node))) this.#tried.clear();
    const untried = candidates.filter((node) => !this.#tried.has(node));
    const reachable = untried.filter((node) => host.isReachable(node));
    const choice = reachable.length > 0 ? reachable : untried;
    const leader = host.leaderOf(this.group) || (this.#members[0] ?? 0);
    return choice.includes(leader) ? leader : (choice[host.random.nextUint32() % choice.length] ?? 0);
  }

  /** Starts at a revision that the leader has confirmed. */
  startAt(revision: Version): void {
    this.revision = revision;
    this.isAccepted = true;
  }

  /** Adopts the freshness that other streams of the same connection have proven. */
  refresh(): void {
    const freshMs = this.service?.freshMs ?? -Infinity;
    if (freshMs > this.freshMs) this.freshMs = freshMs;
    if (freshMs > this.usefulMs) this.usefulMs = freshMs;
  }

  onProgress(part: WatchProgress, nowMs: number, service: Service): void {
    const { from, to, ageMs } = part;
    this.revision = to;
    this.isAccepted = true;
    const currentMs = nowMs - (ageMs ?? Infinity);
    this.service = isCaughtUp(part) ? service : undefined;
    service.freshMs = Math.max(service.freshMs, currentMs);
    if (to > from) service.advancedMs = nowMs;
    this.freshMs = Math.max(this.freshMs, currentMs);
    this.usefulMs = Math.max(this.usefulMs, to > from ? nowMs : currentMs);
    // A member that is cut off accepts an old cursor too, which says nothing about the changes after it.
    if (this.failures === 0 || (to === from && nowMs - currentMs >= this.#host.timings.watchMoveMs)) return;
    this.#search = undefined;
    this.failures = 0;
    this.#tried.clear();
  }

  /** The stream has ended, so the proofs of its connection no longer apply. */
  onUnserved(): void {
    this.refresh();
    this.service = undefined;
  }

  onFailure(node: NodeId): void {
    this.onUnserved();
    this.failures += 1;
    this.#tried.add(node);
    this.#search?.asked.add(node);
  }

  onCompacted(node: NodeId, reason: FloorReason): void {
    this.#isRecovered ||= reason === 'fenced' || reason === 'recovered';
    this.#search ??= { sinceMs: this.#host.clock.monotonicMs(), lacking: new Set(), asked: new Set() };
    this.#search.lacking.add(node);
  }

  /** Forgets the position, so that the next member starts at the present. */
  restart(): void {
    this.revision = undefined;
    this.#search = undefined;
    this.#isRecovered = false;
  }
}
