/**
 * Chooses the targets of leadership transfers. Each group prefers its first member as leader, so that all nodes lead
 * equally many groups, but an election after a failure moves leadership elsewhere. The leader transfers it back once
 * the preferred member is up, has caught up and reaches the same members, like Kafka's preferred leader election. A
 * node that is stopping transfers to any member that reaches them.
 *
 * State: when each group may last have been transferred, as far as this node can tell. Invariant: a group is
 * transferred at most once per `leaderTransferPauseMs`, across changes of leader, except by a node that is stopping or
 * unfit. This needs no messages: see `onOpened` and `onLeaderChanged`.
 */
import type { GroupId, NodeId, Timings } from '@kvorum/common';
import type { Term } from '@kvorum/consensus';
import type { PeerHealth } from '../peers/peer-health.ts';
import { judgePeer } from '../peers/peer-health.ts';
import type { GroupReplica } from '../../replication/group-replica.ts';

export type LedGroup = Pick<GroupReplica, 'group' | 'leader' | 'log' | 'members' | 'protocol' | 'serves' | 'term'>;

export class PreferredLeaders {
  readonly #self: NodeId;
  readonly #timings: Timings;
  readonly #healthOf: (peer: NodeId) => PeerHealth;
  readonly #transferredMs = new Map<GroupId, number>();
  #isLeaving = false;
  /** The number of heartbeat rounds so far. */
  #rounds = 0;

  constructor(self: NodeId, timings: Timings, healthOf: (peer: NodeId) => PeerHealth) {
    this.#self = self;
    this.#timings = timings;
    this.#healthOf = healthOf;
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
    if (from === members[0]) this.#healthOf(from).probation.onOutage(nowMs);
    else this.onTransferred(group, nowMs);
  }

  /** Treats the group of a reopened replica as just transferred, because the replica cannot know whether it was. */
  onOpened({ group, log, term }: LedGroup, nowMs: number): void {
    if (term.number > 0 || (log?.logLength ?? 0) > 0) this.onTransferred(group, nowMs);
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
    if (former.number > 0 && former.node !== term.node) this.#healthOf(former.node).probation.onReplaced(nowMs);
    const succeeds = term.node === this.#self && term.number === former.number + 1;
    if (former.number > 0 && !succeeds) this.onTransferred(group, nowMs);
  }

  /** The member to transfer the group to now, if any. With `isUnfit`, any suitable member may take over. */
  successorOf(led: LedGroup, nowMs: number, isUnfit = false): NodeId | undefined {
    const { group, leader, members, protocol, serves } = led;
    if (protocol.traits.leader !== 'one' || !serves || leader !== this.#self) return undefined;
    if (this.#isLeaving || isUnfit) {
      // Rotate through the candidates, because the leader ignores a transfer to one that lacks much of the log.
      const able = members.filter((member) => member !== this.#self && this.#isAsWellPlaced(member, led, nowMs));
      return able[this.#rounds % able.length];
    }
    const [preferred] = members;
    if (preferred === undefined || preferred === this.#self) return undefined;
    if (nowMs - (this.#transferredMs.get(group) ?? -Infinity) < this.#timings.leaderTransferPauseMs) return undefined;
    if (!judgePeer(this.#healthOf(preferred), nowMs).mayLead) return undefined;
    return this.#isAsWellPlaced(preferred, led, nowMs) ? preferred : undefined;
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
