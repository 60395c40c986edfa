/**
 * Brings the lead of groups home. Each group prefers its first member as leader, so that every node leads its share; elections leave the
 * lead where it went when that member failed. Once the preferred member is back, has caught up and is as well placed as the one that
 * leads, that one asks it to take over. Kafka calls it preferred leader election; Raft, leadership transfer. A node that is to stop asks
 * whoever is as well placed.
 *
 * State: who was missed when, and by group when it may have been transferred last, as far as this node can tell. Invariant: a group is transferred at most once in
 * `leaderTransferPauseMs`, whoever leads it meanwhile, but for nodes that stop. No node has to ask another one for that: see `onOpened` and `onLeaderChanged`.
 */
import type { GroupId, NodeId, Timings } from '@kvorum/common';
import type { Term } from '@kvorum/consensus';
import type { GroupReplica } from '../replication/group-replica.ts';

type LeaderTimings = Pick<Timings, 'leaderTransferPauseMs' | 'leaderWarmUpMs'>;

export type LedGroup = Pick<GroupReplica, 'group' | 'leader' | 'log' | 'members' | 'protocol' | 'serves' | 'term'>;

/** The peers that answered the last heartbeat round, and whom each of them reached in its own. */
type Answers = ReadonlyMap<NodeId, { readonly reaches: readonly NodeId[] }>;

export class PreferredLeaders {
  readonly #self: NodeId;
  readonly #timings: LeaderTimings;
  readonly #transferredMs = new Map<GroupId, number>();
  /** When a node did not answer last, or could not lead. */
  readonly #missedMs = new Map<NodeId, number>();
  #isLeaving = false;
  /** Heartbeat rounds so far. */
  #rounds = 0;

  constructor(self: NodeId, timings: LeaderTimings) {
    this.#self = self;
    this.#timings = timings;
  }

  /** This node is to stop: from now on whoever can takes its groups over. */
  leave(): void {
    this.#isLeaving = true;
  }

  get isLeaving(): boolean {
    return this.#isLeaving;
  }

  /** A heartbeat round ended without them, or they cannot lead. */
  onRound(missed: Iterable<NodeId>, nowMs: number): void {
    this.#rounds += 1;
    for (const node of missed) this.#missedMs.set(node, nowMs);
  }

  /**
   * This node was asked to lead the group. Who should lead it and gives it away is about to stop, or cannot write: it gets the group back like
   * any node that was away.
   */
  onAsked({ group, members }: Pick<LedGroup, 'group' | 'members'>, from: NodeId, nowMs: number): void {
    if (from === members[0]) this.#missedMs.set(from, nowMs);
    else this.onTransferred(group, nowMs);
  }

  /** A replica that was there before does not know what happened a moment ago. */
  onOpened({ group, log, term }: LedGroup, nowMs: number): void {
    if (term.number > 0 || (log?.logLength ?? 0) > 0) this.onTransferred(group, nowMs);
  }

  /** The layout prefers another leader, or the group has moved. That calls for a transfer without the usual pause. */
  onReassigned(group: GroupId): void {
    this.#transferredMs.delete(group);
  }

  /** The group was given from one node to another. */
  onTransferred(group: GroupId, nowMs: number): void {
    this.#transferredMs.set(group, nowMs);
  }

  /**
   * Where this node takes over from the leader that it knew, there was no transfer but the one that `onAsked` tells of, nor where there was no
   * leader. Any other change may be one, also one of which only a number is missing.
   */
  onLeaderChanged(group: GroupId, term: Term, former: Term, nowMs: number): void {
    const succeeds = term.node === this.#self && term.number === former.number + 1;
    if (former.number > 0 && !succeeds) this.onTransferred(group, nowMs);
  }

  /** Who is to take over the group from this node now; undefined for nobody. With `isUnfit`, any able member may. */
  successorOf(led: LedGroup, answers: Answers, nowMs: number, isUnfit = false): NodeId | undefined {
    const { group, leader, members, protocol, serves } = led;
    if (protocol.traits.leader !== 'one' || !serves || leader !== this.#self) return undefined;
    if (this.#isLeaving || isUnfit) {
      // One after the other: who lacks much of the log is passed over by the leader.
      const able = members.filter((member) => member !== this.#self && this.#isAsWellPlaced(member, led, answers));
      return able[this.#rounds % able.length];
    }
    const [preferred] = members;
    if (preferred === undefined || preferred === this.#self) return undefined;
    if (nowMs - (this.#transferredMs.get(group) ?? -Infinity) < this.#timings.leaderTransferPauseMs) return undefined;
    if (nowMs - (this.#missedMs.get(preferred) ?? -Infinity) < this.#timings.leaderWarmUpMs) return undefined;
    return this.#isAsWellPlaced(preferred, led, answers) ? preferred : undefined;
  }

  /** Who reaches fewer members than this node would leave somebody behind, or find no majority. */
  #isAsWellPlaced(candidate: NodeId, { members }: LedGroup, answers: Answers): boolean {
    const reaches = answers.get(candidate)?.reaches ?? [];
    const isReached = (member: NodeId): boolean => member === this.#self || answers.has(member);
    return members.every((member) => member === candidate || !isReached(member) || reaches.includes(member));
  }
}
