/**
 * Chooses the targets of leadership transfers. Each group prefers its first member as leader, so that all nodes lead equally many groups,
 * but an election after a failure moves leadership elsewhere. The leader transfers it back once the preferred member is up, has caught up
 * and reaches the same members, like Kafka's preferred leader election. A node that is stopping transfers to any member that reaches them.
 *
 * State: each node's probation, and when each group may last have been transferred, as far as this node can tell. Invariant:
 * a group is transferred at most once per `leaderTransferPauseMs`, across changes of leader, except by a node that is stopping or unfit. This needs
 * no messages: see `onOpened` and `onLeaderChanged`.
 */
import type { GroupId, NodeId, Timings } from '@kvorum/common';
import type { Term } from '@kvorum/consensus';
import type { GroupReplica } from '../replication/group-replica.ts';
import type { ProbationTimings } from './probation.ts';
import { Probation } from './probation.ts';

type LeaderTimings = Pick<Timings, 'leaderTransferPauseMs'> & ProbationTimings;

export type LedGroup = Pick<GroupReplica, 'group' | 'leader' | 'log' | 'members' | 'protocol' | 'serves' | 'term'>;

/** The peers that answered the last heartbeat round, each with the nodes that it reached in its own last round. */
type Answers = ReadonlyMap<NodeId, { readonly reaches: readonly NodeId[] }>;

export class PreferredLeaders {
  readonly #self: NodeId;
  readonly #timings: LeaderTimings;
  readonly #transferredMs = new Map<GroupId, number>();
  readonly #probation: Probation;
  #isLeaving = false;
  /** The number of heartbeat rounds so far. */
  #rounds = 0;

  constructor(self: NodeId, timings: LeaderTimings) {
    this.#self = self;
    this.#timings = timings;
    this.#probation = new Probation(timings);
  }

  /** Marks this node as stopping. From now on any suitable member may take over its groups. */
  leave(): void {
    this.#isLeaving = true;
  }

  get isLeaving(): boolean {
    return this.#isLeaving;
  }

  /** Ends a heartbeat round. `missed` are the nodes that did not answer or cannot lead; the replies of `delayed` wait behind bulk data. */
  onRound(missed: Iterable<NodeId>, nowMs: number, delayed: Iterable<NodeId> = []): void {
    this.#rounds += 1;
    for (const node of delayed) this.#probation.onDelayed(node, nowMs);
    for (const node of missed) this.#probation.onUnavailable(node, nowMs);
  }

  /**
   * Records that this node was asked to lead the group. A preferred leader asks only if it is stopping or cannot write, so it is treated
   * like a node that was unavailable, and later gets the group back.
   */
  onAsked({ group, members }: Pick<LedGroup, 'group' | 'members'>, from: NodeId, nowMs: number): void {
    if (from === members[0]) this.#probation.onUnavailable(from, nowMs);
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
   * Treats every change of leader as a possible transfer, even one to this node if a ballot number was skipped. The exceptions are the
   * first leader, and this node directly succeeding the leader that it knew: `onAsked` reports whether that was a transfer.
   */
  onLeaderChanged(group: GroupId, term: Term, former: Term, nowMs: number): void {
    if (former.number > 0 && former.node !== term.node) this.#probation.onReplaced(former.node, nowMs);
    const succeeds = term.node === this.#self && term.number === former.number + 1;
    if (former.number > 0 && !succeeds) this.onTransferred(group, nowMs);
  }

  /** The member to transfer the group to now, if any. With `isUnfit`, any suitable member may take over. */
  successorOf(led: LedGroup, answers: Answers, nowMs: number, isUnfit = false): NodeId | undefined {
    const { group, leader, members, protocol, serves } = led;
    if (protocol.traits.leader !== 'one' || !serves || leader !== this.#self) return undefined;
    if (this.#isLeaving || isUnfit) {
      // Rotate through the candidates, because the leader ignores a transfer to one that lacks much of the log.
      const able = members.filter((member) => member !== this.#self && this.#isAsWellPlaced(member, led, answers));
      return able[this.#rounds % able.length];
    }
    const [preferred] = members;
    if (preferred === undefined || preferred === this.#self) return undefined;
    if (nowMs - (this.#transferredMs.get(group) ?? -Infinity) < this.#timings.leaderTransferPauseMs) return undefined;
    if (this.#probation.has(preferred, nowMs)) return undefined;
    return this.#isAsWellPlaced(preferred, led, answers) ? preferred : undefined;
  }

  /** Whether a majority of the members remains without the leader and those on probation. */
  hasSoundMajority(members: readonly NodeId[], leader: NodeId, nowMs: number): boolean {
    const sound = members.filter((member) => member !== leader && !this.#probation.has(member, nowMs));
    return 2 * sound.length > members.length;
  }

  /** Whether the candidate reaches a majority, and every member in `answers`. Those omit doubtful peers, and so may be no majority. */
  #isAsWellPlaced(candidate: NodeId, { members }: LedGroup, answers: Answers): boolean {
    const reaches = answers.get(candidate)?.reaches ?? [];
    const isReached = (member: NodeId): boolean => member === this.#self || answers.has(member);
    const missed = members.filter((member) => member !== candidate && !reaches.includes(member));
    return 2 * missed.length < members.length && !missed.some(isReached);
  }
}
