/**
 * Knows the Redis ports of the members, and chooses the primary: the one that Sentinel clients are sent to. Every node
 * serves every key, so the choice needs no consensus and is never stored. It only has to be stable, because clients
 * reconnect when it changes.
 *
 * For example, n1 is the primary of term 1, and dies. n2 and n3 both find that n2 is the best of the rest, and n2 takes
 * term 2. When n1 returns, it learns of that term and names n2 too.
 *
 * 1. A node follows the highest term whose primary some peer sees serving. The lower id wins within a term.
 * 2. The primary is lost when it reports that it cannot serve, or when neither this node nor a peer hears it.
 * 3. The node with the lowest penalty takes the next term if the primary is lost, or has had a higher penalty for some
 *    seconds. No node nominates another, so the two ends of a cut link cannot take turns.
 * 4. Some clients ask for the primary only when they connect. A former primary that its peers shun would serve them
 *    badly, so it dismisses them: once, because those that come back have no other node.
 * 5. A node that is blamed while it is saturated is excused. Its clients would only take their load to the next node.
 * 6. With a single leader, a node that leads all its partitions has a lower penalty than any other, whatever else
 *    speaks against it: a node that is unwell loses its partitions, and the clients follow those. An excused primary
 *    counts as such a node, as in rule 5.
 * 7. The blame of a peer does not count while a third node blames that peer. A node that loses packets gets late
 *    replies from healthy nodes, and would move the clients from one of them to another.
 *
 * State: the peers' reports, the last report sent, and the term with its primary.
 */
import type { Address, Clock, GroupId, Layout, NodeId } from '@kvorum/common';
import { METADATA_GROUP, NODES_MAX } from '@kvorum/common';
import { leaderRanking } from '@kvorum/common/internal';
import type { PeerMessage } from '../messages/peer-protocol.ts';
import type { RedisReport } from '../messages/redis-report.ts';
import type { Verdict } from './peers/peer-health.ts';

/** The running member, as the directory sees it. */
export interface DirectoryMember {
  readonly self: NodeId;
  readonly layout: Layout;
  readonly isNamed: boolean;
  readonly replicas: ReadonlyMap<GroupId, { readonly leader: NodeId }>;
  readonly heartbeats: {
    incarnationOf(node: NodeId): number;
    silentForMs(node: NodeId): number;
  };
  readonly components: {
    readonly complaints: { readonly isShunned: boolean };
    readonly disk: { readonly isImpaired: boolean };
    readonly fitness: { readonly reachesQuorum: boolean; readonly hasCaughtUp: boolean };
    readonly heartbeats: { hasEnded(node: NodeId): boolean };
    readonly liveness: { verdictOf(node: NodeId, nowMs: number): Verdict };
  };
  answers(node: NodeId): boolean;
  missedForMs(node: NodeId): number;
}

export interface DirectoryHost {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  member(): DirectoryMember | undefined;
  incarnation(): number;
  isStopping(): boolean;
  send(to: NodeId, message: PeerMessage): void;
}

/** This node's Redis port. */
export interface OwnRedisPort {
  address(): Address;
  isListening(): boolean;
  /** Whether the process has more work than it can do. Asked in every update. */
  isSaturated(): boolean;
  /** Called when the primary or the quorum may have changed: at least after each heartbeat round and join request. */
  onUpdate(): void;
  /** Called when the port's clients should reconnect, and so find the new primary. */
  dismissClients(): void;
}

export interface RedisPortView {
  readonly node: NodeId;
  readonly address: Address;
  /** Whether the node answers heartbeats right now, and can serve. */
  readonly isUp: boolean;
  readonly silentForMs: number;
  readonly subscribers: readonly number[];
}

/** A node that is suspected for a shorter time keeps its clients: it may only be busy. */
const LOST_AFTER_MS = 2000;
const WORSE_FOR_MS = 3000;
/** An excuse outlasts the peers' memory of late replies. */
const EXCUSED_FOR_MS = 30_000;
/** A frame can be lost, so an unchanged report is repeated after so many of the receiver's heartbeat rounds. */
const REPEAT_ROUNDS = 20;
/** A node's penalty counts the members that it has lost, and those that blame it. A fault of its own outweighs both. */
const FAULT_PENALTY = NODES_MAX;
/** The penalty of a single leader is its place in the ranking. That of any other node is higher. */
const FOLLOWER_PENALTY = NODES_MAX;

export class RedisDirectory {
  readonly #host: DirectoryHost;
  readonly #port: OwnRedisPort;
  readonly #reports = new Map<NodeId, RedisReport>();
  /** The round of each peer's heartbeat request that last got a report. */
  readonly #reportedInRound = new Map<NodeId, number>();
  #ownReport: RedisReport | undefined;
  #subscribers: readonly number[] = [];
  #term = 0;
  #primary: NodeId = 0;
  /** The primary, or its likely successor while it is lost; 0 for nobody. */
  #named: NodeId = 0;
  /** Since when this node has been the best one, and better than the primary. */
  #betterSinceMs: number | undefined;
  /** Whether this node has been named since it last dismissed its clients. */
  #mayHaveSentinelClients = false;
  #excusedUntilMs = -Infinity;

  constructor(host: DirectoryHost, port: OwnRedisPort) {
    this.#host = host;
    this.#port = port;
  }

  /** The advertised address of this node's port. */
  get ownAddress(): Address {
    return this.#port.address();
  }

  /** The port to send clients to; undefined if there is none, or this node is in no position to know. */
  get primary(): RedisPortView | undefined {
    const member = this.#host.member();
    if (member === undefined || !member.isNamed || !member.components.fitness.reachesQuorum) return undefined;
    const report = this.#reportOf(member, this.#named);
    return report && viewOf(member, this.#named, report);
  }

  /** The serving ports besides the primary, which may include this node's. Empty while there is no primary. */
  get replicas(): RedisPortView[] {
    const member = this.#host.member();
    if (member === undefined || this.primary === undefined) return [];
    return member.layout.nodes.flatMap(({ id }) => {
      const report = this.#reportOf(member, id);
      return report !== undefined && id !== this.#named && this.#serves(member, id) ? [viewOf(member, id, report)] : [];
    });
  }

  /** Whether this node is among the `replicas`. */
  get isReplica(): boolean {
    return this.replicas.some(({ node }) => node === this.#host.member()?.self);
  }

  /** The ports of the other members. */
  get others(): RedisPortView[] {
    const member = this.#host.member();
    return member === undefined ? [] : Array.from(this.#reports, ([node, report]) => viewOf(member, node, report));
  }

  get isMember(): boolean {
    return this.#host.member()?.isNamed === true;
  }

  setSubscribers(counts: readonly number[]): void {
    this.#subscribers = counts;
    this.update();
  }

  onReport(from: NodeId, report: RedisReport): void {
    this.#reports.set(from, report);
    this.update();
  }

  /**
   * Sends the report ahead of the heartbeat reply, so a peer that starts or returns has it before it finds a quorum.
   */
  onHeartbeatRequest(from: NodeId, round: number): void {
    const roundsSinceReport = round - (this.#reportedInRound.get(from) ?? -Infinity);
    const hasRecentReport = roundsSinceReport > 0 && roundsSinceReport < REPEAT_ROUNDS;
    if (hasRecentReport && this.#host.member()?.answers(from) === true) return;
    if (this.#ownReport === undefined || !this.isMember) return;
    this.#reportedInRound.set(from, round);
    this.#host.send(from, { type: 'redis-report', report: this.#ownReport });
  }

  /** Applies the rules, and tells the peers of any change. To be called after each heartbeat round and join request. */
  update(): void {
    const member = this.#host.member();
    if (member === undefined) return this.#port.onUpdate();
    for (const [node, report] of this.#reports) {
      if (isObsolete(member, node, report)) this.#reports.delete(node);
    }
    this.#excuseIfSaturated(member);
    this.#followPeers(member);
    // The evidence of a quorum outlasts the links for a moment, in which a cut-off node would find itself the best.
    if (hearsMajority(member)) this.#choosePrimary(member);
    else this.#betterSinceMs = undefined;
    this.#broadcast(member);
    this.#port.onUpdate();
    this.#dismissIfReplaced(member);
  }

  #reportOf({ self }: DirectoryMember, node: NodeId): RedisReport | undefined {
    return node === self ? this.#ownReport : this.#reports.get(node);
  }

  #excuseIfSaturated({ self }: DirectoryMember): void {
    if (!this.#port.isSaturated()) return;
    const isBlamed = [...this.#reports.values()].some(({ blamed }) => blamed.includes(self));
    if (isBlamed) this.#excusedUntilMs = this.#host.clock.monotonicMs() + EXCUSED_FOR_MS;
  }

  #isExcused(): boolean {
    return this.#host.clock.monotonicMs() < this.#excusedUntilMs;
  }

  #dismissIfReplaced(member: DirectoryMember): void {
    const isShunned = member.components.complaints.isShunned && !this.#isExcused();
    if (this.#named === member.self) this.#mayHaveSentinelClients = true;
    else if (this.#mayHaveSentinelClients && isShunned && this.#serves(member, this.#named)) {
      this.#mayHaveSentinelClients = false;
      this.#port.dismissClients();
    }
  }

  #followPeers(member: DirectoryMember): void {
    for (const [node, { term, primary }] of this.#reports) {
      const isLater = term > this.#term || (term === this.#term && primary < this.#primary);
      if (primary === 0 || !isLater || isSilent(member, node)) continue;
      this.#term = term;
      this.#primary = primary;
      this.#named = primary;
    }
  }

  #choosePrimary(member: DirectoryMember): void {
    const nowMs = this.#host.clock.monotonicMs();
    const isLost = !this.#serves(member, this.#primary) && !this.#isVouchedFor(member);
    const best = this.#bestNode(member);
    const isBetter = best === member.self && this.#penaltyOf(member, best) < this.#penaltyOf(member, this.#primary);
    if (isBetter) this.#betterSinceMs ??= nowMs;
    else this.#betterSinceMs = undefined;
    const betterForMs = nowMs - (this.#betterSinceMs ?? nowMs);
    if (best === member.self && (isLost || betterForMs >= WORSE_FOR_MS)) {
      const reportedTerms = Array.from(this.#reports.values(), ({ term }) => term);
      this.#term = 1 + Math.max(this.#term, ...reportedTerms);
      this.#primary = best;
    }
    this.#named = isLost ? best : this.#primary;
  }

  /** Whether the primary is silent only towards this node. */
  #isVouchedFor(member: DirectoryMember): boolean {
    const primary = this.#primary;
    if (primary === 0 || primary === member.self) return false;
    if (this.#reports.has(primary) && !isSilent(member, primary)) return false;
    return [...this.#reports].some(([node, report]) => report.primary === primary && !isSilent(member, node));
  }

  /** The serving node with the lowest penalty, and among those the first in the layout; 0 if none serves. */
  #bestNode(member: DirectoryMember): NodeId {
    let best = 0;
    let lowestPenalty = Infinity;
    for (const { id } of member.layout.nodes) {
      const penalty = this.#serves(member, id) ? this.#penaltyOf(member, id) : Infinity;
      if (penalty >= lowestPenalty) continue;
      best = id;
      lowestPenalty = penalty;
    }
    return best;
  }

  #serves(member: DirectoryMember, node: NodeId): boolean {
    if (node !== member.self) return this.#reports.get(node)?.canServe === true && !isSilent(member, node);
    return (
      member.isNamed && member.components.fitness.reachesQuorum && this.#port.isListening() && !this.#host.isStopping()
    );
  }

  #penaltyOf(member: DirectoryMember, node: NodeId): number {
    if (node !== member.self) return this.#reports.get(node)?.penalty ?? 0;
    if (member.layout.singleLeader === undefined) return this.#healthPenalty(member);
    const countsAsLeader = leadsAllPartitions(member) || (this.#primary === node && this.#isExcused());
    return countsAsLeader ? leaderRanking(member.layout).indexOf(node) : FOLLOWER_PENALTY + this.#healthPenalty(member);
  }

  #healthPenalty(member: DirectoryMember): number {
    const node = member.self;
    let penalty = member.components.disk.isImpaired || !member.components.fitness.hasCaughtUp ? FAULT_PENALTY : 0;
    for (const { id, leaving } of member.layout.nodes) {
      if (id === node) penalty += leaving === undefined ? 0 : FAULT_PENALTY;
      else if (isSilent(member, id) || this.#isBlamedBy(member, id)) penalty += 1;
    }
    return penalty;
  }

  /** Whether the peer blames this node, and its blame counts (rules 5 and 7). */
  #isBlamedBy(member: DirectoryMember, peer: NodeId): boolean {
    if (this.#reports.get(peer)?.blamed.includes(member.self) !== true || this.#isExcused()) return false;
    return ![...this.#reports].some(([third, { blamed }]) => blamed.includes(peer) && !isSilent(member, third));
  }

  #broadcast(member: DirectoryMember): void {
    const report = {
      incarnation: this.#host.incarnation(),
      address: this.#port.address(),
      canServe: this.#serves(member, member.self),
      penalty: this.#penaltyOf(member, member.self),
      blamed: [...this.#reports.keys()].filter(
        (node) => member.components.liveness.verdictOf(node, this.#host.clock.monotonicMs()).mustStepDown,
      ),
      term: this.#term,
      primary: this.#serves(member, this.#primary) ? this.#primary : 0,
      subscribers: this.#subscribers,
    };
    if (this.#ownReport !== undefined && isSameReport(report, this.#ownReport)) return;
    this.#ownReport = report;
    if (!this.isMember) return;
    for (const { id } of member.layout.nodes)
      if (id !== member.self) this.#host.send(id, { type: 'redis-report', report });
  }
}

function isSilent(member: DirectoryMember, node: NodeId): boolean {
  return member.components.heartbeats.hasEnded(node) || member.missedForMs(node) >= LOST_AFTER_MS;
}

/** Whether either node has been removed, or the sender has restarted, possibly without a Redis port. */
function isObsolete({ isNamed, layout, heartbeats }: DirectoryMember, node: NodeId, report: RedisReport): boolean {
  if (!isNamed) return true;
  const hasRestarted = report.incarnation < heartbeats.incarnationOf(node);
  return hasRestarted || !layout.nodes.some(({ id }) => id === node);
}

/** Whether the node hosts some partitions, and leads them all. */
function leadsAllPartitions({ self, layout, replicas }: DirectoryMember): boolean {
  const hosted = layout.groups.filter(({ id, members }) => id !== METADATA_GROUP && members.includes(self));
  return hosted.length > 0 && hosted.every(({ id }) => replicas.get(id)?.leader === self);
}

function hearsMajority(member: DirectoryMember): boolean {
  return member.layout.groups.some(({ members }) => {
    const answering = members.filter((node) => member.answers(node));
    return 2 * answering.length > members.length;
  });
}

const CHANGING_FIELDS = ['incarnation', 'canServe', 'penalty', 'term', 'primary', 'subscribers'] as const;

function isSameReport(a: RedisReport, b: RedisReport): boolean {
  return CHANGING_FIELDS.every((field) => a[field] === b[field]) && a.blamed.join() === b.blamed.join();
}

function viewOf(member: DirectoryMember, node: NodeId, { address, canServe, subscribers }: RedisReport): RedisPortView {
  return {
    node,
    address,
    isUp: canServe && member.answers(node),
    silentForMs: node === member.self ? 0 : member.heartbeats.silentForMs(node),
    subscribers: isSilent(member, node) ? [] : subscribers,
  };
}
