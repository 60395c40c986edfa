/**
 * Transfers leadership: back to the preferred leader of each group, and away from this node before it stops.
 * preferred-leaders.ts chooses the successors; this class gives it the events and carries out its choices.
 *
 * State: the history behind those choices, and the callback of a pending handover. Invariant: a handover completes only
 * at the end of a heartbeat round with no transfer in flight, or at once if no group has another member.
 */
import type { Clock, GroupId, Layout, NodeId, Timings } from '@kvorum/common';
import { leaderOrder } from '@kvorum/common/internal';
import type { Term } from '@kvorum/consensus';
import type { PeerLiveness } from '../peers/liveness.ts';
import type { PeerHealth } from '../peers/peer-health.ts';
import type { GroupReplica } from '../../replication/group-replica.ts';
import { PreferredLeaders } from './preferred-leaders.ts';

export interface BalancerHost {
  readonly self: NodeId;
  readonly replicas: ReadonlyMap<GroupId, GroupReplica>;
  readonly liveness: PeerLiveness;
  /** In a quiet round, no replica has changed and the disk is sound. */
  readonly quietRounds: { readonly isQuiet: boolean };
  readonly healthOf: (peer: NodeId) => PeerHealth;
  readonly layout: () => Layout;
  /** Whether any other member would be a better leader, because of this node's disk. */
  shouldHandOver(replica: GroupReplica): boolean;
}

export class LeaderBalancer {
  readonly #clock: Clock;
  readonly #host: BalancerHost;
  readonly #preferredLeaders: PreferredLeaders;
  #onHandedOver: (() => void) | undefined;
  /** Whether this node may lead a group that prefers another leader. */
  #leadsForOthers = false;

  constructor(clock: Clock, timings: Timings, host: BalancerHost) {
    this.#clock = clock;
    this.#host = host;
    this.#preferredLeaders = new PreferredLeaders(host.self, timings, host.healthOf, host.layout);
  }

  /** Whether a handover has begun. */
  get isLeaving(): boolean {
    return this.#preferredLeaders.isLeaving;
  }

  /** Transfers every group that this node leads and that another member can take over. */
  handOver(done: () => void): void {
    const isAlone = [...this.#host.replicas.values()].every(({ members }) => members.length === 1);
    if (isAlone) return done();
    this.#preferredLeaders.leave();
    this.#host.liveness.withdraw();
    this.#onHandedOver = done;
    this.#requestTransfers();
  }

  /** Requests the transfers that are due. The replicas must have seen the round. */
  onHeartbeatRound(): void {
    this.#preferredLeaders.onRound();
    if (this.#host.quietRounds.isQuiet && !this.#leadsForOthers && !this.isLeaving) return;
    if (this.#requestTransfers()) return;
    this.#onHandedOver?.();
    this.#onHandedOver = undefined;
  }

  /** The group's leader, if it must step down and this node could succeed it. */
  unwantedLeaderOf({ term, members }: GroupReplica, nowMs: number): NodeId | undefined {
    const { self, liveness } = this.#host;
    if (!this.#preferredLeaders.shouldReplace(term.node, members, nowMs)) return undefined;
    return liveness.verdictOf(self, nowMs).mayLead ? term.node : undefined;
  }

  onOpened(replica: GroupReplica): void {
    this.#preferredLeaders.onOpened(replica, this.#clock.monotonicMs());
  }

  onLayout(former: Layout, layout: Layout): void {
    const isSettingNew = JSON.stringify(former.singleLeader) !== JSON.stringify(layout.singleLeader);
    for (const { id, members, configuration } of layout.groups) {
      const before = former.groups[id];
      const prefersAnother = leaderOrder(former, before?.members ?? [])[0] !== leaderOrder(layout, members)[0];
      if (isSettingNew || prefersAnother || before?.configuration !== configuration)
        this.#preferredLeaders.onReassigned(id);
    }
    // A new ranking changes no replica, so the next rounds may be quiet.
    this.#leadsForOthers = true;
  }

  onLeaderChanged(group: GroupId, term: Term, former: Term): void {
    this.#preferredLeaders.onLeaderChanged(group, term, former, this.#clock.monotonicMs());
  }

  onTransferred(group: GroupId): void {
    this.#preferredLeaders.onTransferred(group, this.#clock.monotonicMs());
  }

  onAskedToLead(group: GroupId, from: NodeId): void {
    const replica = this.#host.replicas.get(group);
    if (replica !== undefined) this.#preferredLeaders.onAsked(replica, from, this.#clock.monotonicMs());
  }

  /** Returns whether any group is changing its leader. */
  #requestTransfers(): boolean {
    const { self, replicas } = this.#host;
    const nowMs = this.#clock.monotonicMs();
    let isInFlight = false;
    this.#leadsForOthers = false;
    for (const replica of replicas.values()) {
      this.#leadsForOthers ||= replica.serves && this.#preferredLeaders.preferredMembers(replica.members).length > 0;
      const to = this.#preferredLeaders.successorOf(replica, nowMs, this.#host.shouldHandOver(replica));
      if (to !== undefined) replica.input({ type: 'transfer-leader', to });
      // The successor has not taken over yet, or this node has been elected and does not serve yet.
      const isBetweenLeaders = replica.term.node === self && !replica.serves && replica.leader !== 0;
      isInFlight ||= to !== undefined || isBetweenLeaders;
    }
    return isInFlight;
  }
}
