/**
 * Chooses the targets of leadership transfers. Each group prefers its first member as leader, so that all nodes lead
 * equally many groups, but an election after a failure moves leadership elsewhere. The leader transfers it back once
 * the preferred member is up, has caught up and reaches the same members, like Kafka's preferred leader election. A
 * node that is stopping transfers to any member that reaches them.
 *
 * With a single leader, a group prefers every member that ranks above its leader (leader-order.ts). For example, n1
 * dies, and n2 and n3 each win some elections. n3 transfers its groups to n2, and n2 transfers all to n1 when that is
 * healthy again. A healthy leader transfers only upwards in the ranking, so no group moves in a circle.
 *
 * State: when each group may last have been transferred, as far as this node can tell, and since when this node has
 * tried to hand it over.
 *
 * Invariants, except for a node that is stopping or unfit:
 * - A group is transferred at most once per `leaderTransferPauseMs`, across changes of leader. This needs no messages:
 *   see `onOpened` and `onLeaderChanged`.
 * - With a single leader, that limit holds for each node's own transfers, and only until a higher-ranked member fails.
 *   Otherwise a failure soon after a transfer would leave the groups scattered for the rest of the pause. Probation
 *   limits how often the groups return to the member that failed.
 */
import type { GroupId, Layout, NodeId, Timings } from '@kvorum/common';
import { leaderOrder } from '@kvorum/common/internal';
import type { Term } from '@kvorum/consensus';
import type { PeerHealth } from '../peers/peer-health.ts';
import { judgePeer } from '../peers/peer-health.ts';
import type { GroupReplica } from '../../replication/group-replica.ts';

export type LedGroup = Pick<GroupReplica, 'group' | 'leader' | 'log' | 'members' | 'protocol' | 'serves' | 'term'>;

export class PreferredLeaders {
  readonly #self: NodeId;
  readonly #timings: Timings;
  readonly #healthOf: (peer: NodeId) => PeerHealth;
  readonly #layout: () => Layout;
  readonly #transferredMs = new Map<GroupId, number>();
  /** The round in which this node, being unfit or stopping, first sought a successor for each group that it leads. */
  readonly #handoverRounds = new Map<GroupId, number>();
  #isLeaving = false;
  /** The number of heartbeat rounds so far. */
  #rounds = 0;

  constructor(self: NodeId, timings: Timings, healthOf: (peer: NodeId) => PeerHealth, layout: () => Layout) {
    this.#self = self;
    this.#timings = timings;
    this.#healthOf = healthOf;
    this.#layout = layout;
  }

  /** Marks this node as stopping. From now on any suitable member may take over its groups. */
  leave(): void {
    this.#isLeaving = true;
  }

  get isLeaving(): boolean {
    return this.#isLeaving;
  }

  onRound(): void {
    this.#rounds += 1;
  }

  /**
   * Records that this node was asked to lead the group. A preferred leader asks only if it is stopping or cannot write,
   * so it is treated like a node that was unavailable, and later gets the group back.
   */
  onAsked({ group, members }: Pick<LedGroup, 'group' | 'members'>, from: NodeId, nowMs: number): void {
    if (this.preferredMembers(members).includes(from)) this.#healthOf(from).probation.onOutage(nowMs);
    else this.#onOthersTransfer(group, nowMs);
  }

  /** Treats the group of a reopened replica as just transferred, because the replica cannot know whether it was. */
  onOpened({ group, log, term }: LedGroup, nowMs: number): void {
    if (term.number > 0 || log.logLength > 0) this.#onOthersTransfer(group, nowMs);
  }

  /** The layout prefers another leader, or the group has moved. That calls for a transfer without the usual pause. */
  onReassigned(group: GroupId): void {
    this.#transferredMs.delete(group);
  }

  /** Records a leadership transfer, which starts the pause before the next one. */
  onTransferred(group: GroupId, nowMs: number): void {
    this.#transferredMs.set(group, nowMs);
  }

  /**
   * Treats every change of leader as a possible transfer, even one to this node if a ballot number was skipped. The
   * exceptions are the first leader, and this node directly succeeding the leader that it knew: `onAsked` reports
   * whether that was a transfer.
   */
  onLeaderChanged(group: GroupId, term: Term, former: Term, nowMs: number): void {
    this.#handoverRounds.delete(group);
    if (former.number > 0 && former.node !== term.node) this.#healthOf(former.node).probation.onReplaced(nowMs);
    const succeeds = term.node === this.#self && term.number === former.number + 1;
    if (former.number > 0 && !succeeds) this.#onOthersTransfer(group, nowMs);
  }

  /** The members that should lead the group rather than this node, the best first. */
  preferredMembers(members: readonly NodeId[]): readonly NodeId[] {
    const layout = this.#layout();
    const order = leaderOrder(layout, members);
    if (layout.singleLeader === undefined) return order[0] === this.#self ? [] : order.slice(0, 1);
    return order.includes(this.#self) ? order.slice(0, order.indexOf(this.#self)) : order;
  }

  /** The member to transfer the group to now, if any. With `isUnfit`, any suitable member may take over. */
  successorOf(led: LedGroup, nowMs: number, isUnfit = false): NodeId | undefined {
    const { group, leader, members, protocol, serves } = led;
    if (protocol.traits.leader !== 'one' || !serves || leader !== this.#self) return undefined;
    if (this.#isLeaving || isUnfit) return this.#anySuccessorOf(led, nowMs);
    this.#handoverRounds.delete(group);
    if (this.#isPaused(led, nowMs)) return undefined;
    return this.preferredMembers(members).find(
      (member) => judgePeer(this.#healthOf(member), nowMs).mayLead && this.#isAsWellPlaced(member, led, nowMs),
    );
  }

  /**
   * Whether the leader must step down, and this node and the peers that may lead form a majority. A leader that was
   * replaced is on probation, so a load that overwhelms every leader does not drive the group from node to node.
   */
  shouldReplace(leader: NodeId, members: readonly NodeId[], nowMs: number): boolean {
    if (leader === 0 || leader === this.#self || !judgePeer(this.#healthOf(leader), nowMs).mustStepDown) return false;
    const sound = members.filter((member) => member === this.#self || judgePeer(this.#healthOf(member), nowMs).mayLead);
    return 2 * sound.length > members.length;
  }

  #isPaused({ group, members }: LedGroup, nowMs: number): boolean {
    const transferredMs = this.#transferredMs.get(group) ?? -Infinity;
    const isRecent = nowMs - transferredMs < this.#timings.leaderTransferPauseMs;
    if (!isRecent || this.#layout().singleLeader === undefined) return isRecent;
    return !this.preferredMembers(members).some((member) =>
      this.#healthOf(member).probation.hasFailedSince(transferredMs),
    );
  }

  /** Records that another node, or an earlier process of this one, may have transferred the group. */
  #onOthersTransfer(group: GroupId, nowMs: number): void {
    if (this.#layout().singleLeader === undefined) this.onTransferred(group, nowMs);
  }

  /**
   * Begins with the most preferred candidate, and tries the next in each round, because the leader ignores a transfer
   * to a member that lacks much of the log.
   */
  #anySuccessorOf(led: LedGroup, nowMs: number): NodeId | undefined {
    const firstRound = this.#handoverRounds.get(led.group) ?? this.#rounds;
    this.#handoverRounds.set(led.group, firstRound);
    const able = leaderOrder(this.#layout(), led.members).filter(
      (member) => member !== this.#self && this.#isAsWellPlaced(member, led, nowMs),
    );
    return able[(this.#rounds - firstRound) % able.length];
  }

  /** Whether the candidate works, and reaches a majority that includes every working member. */
  #isAsWellPlaced(candidate: NodeId, { members }: LedGroup, nowMs: number): boolean {
    const works = (member: NodeId): boolean => {
      if (member === this.#self) return true;
      const { isAlive, mustStepDown } = judgePeer(this.#healthOf(member), nowMs);
      return isAlive && !mustStepDown;
    };
    const reaches = this.#healthOf(candidate).reply?.reaches ?? [];
    const missed = members.filter((member) => member !== candidate && !reaches.includes(member));
    return works(candidate) && 2 * missed.length < members.length && !missed.some(works);
  }
}
