/**
 * Recognizes the heartbeat rounds that an idle node need not deliver to its groups. A round is _quiet_ if every replica
 * would skip it as idle (redundant-rounds.ts), and the peers have repeated their answers. For example, the round in
 * which a peer becomes suspected lacks its answer, so it is not quiet, and an election starts as early as ever.
 *
 * State: the answers of the last round, and how often they have been repeated. Invariant: a quiet round follows two
 * rounds with the same answers, so the node has seen what its replicas made of the first.
 */
import type { GroupId } from '@kvorum/common';
import type { GroupReplica } from '../../replication/group-replica.ts';
import type { HeartbeatReplies } from './liveness.ts';

type Replicas = ReadonlyMap<GroupId, Pick<GroupReplica, 'staysIdle'>>;

export class QuietRounds {
  #lastReplies: HeartbeatReplies | undefined;
  #repeats = 0;

  /** Ends a round, and returns whether it is quiet. `isSound`: the node has no trouble with its disk or its links. */
  onRound(replies: HeartbeatReplies, isSound: boolean, replicas: Replicas, nowMs: number): boolean {
    this.#repeats = isSound && this.#isRepeat(replies) ? this.#repeats + 1 : 0;
    this.#lastReplies = isSound ? replies : undefined;
    if (this.#repeats < 2 || replicas.size === 0) return false;
    for (const replica of replicas.values()) {
      if (!replica.staysIdle(nowMs)) return false;
    }
    return true;
  }

  /** An unchanged list of groups is the same object: see heartbeat-protocol.ts. */
  #isRepeat(replies: HeartbeatReplies): boolean {
    if (this.#lastReplies?.size !== replies.size) return false;
    for (const [peer, { groups }] of replies) {
      if (this.#lastReplies.get(peer)?.groups !== groups) return false;
    }
    return true;
  }
}
