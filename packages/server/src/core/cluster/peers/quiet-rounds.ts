/**
 * Recognizes the heartbeat rounds that an idle node need not deliver to its groups. A round is _quiet_ if every replica
 * would skip it as idle (redundant-rounds.ts), and the peers have repeated their answers. For example, the round in
 * which a peer becomes suspected lacks its answer, so it is not quiet, and an election starts as early as ever.
 *
 * State: the answers of the last round, and how often they have been repeated. Invariant: a quiet round follows two
 * rounds with the same answers, so the node has seen what its replicas made of the first.
 */
import type { Clock, GroupId } from '@kvorum/common';
import type { GroupReplica } from '../../replication/group-replica.ts';
import type { HeartbeatReplies } from './liveness.ts';

interface QuietRoundsHost {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly replicas: ReadonlyMap<GroupId, Pick<GroupReplica, 'staysIdle'>>;
  /** Whether nothing but the peers' answers and their own input could concern the replicas in this round. */
  isUntroubled(nowMs: number): boolean;
}

export class QuietRounds {
  readonly #host: QuietRoundsHost;
  #lastReplies: HeartbeatReplies | undefined;
  #repeats = 0;
  #isQuiet = false;

  constructor(host: QuietRoundsHost) {
    this.#host = host;
  }

  /** Whether the latest round is quiet. */
  get isQuiet(): boolean {
    return this.#isQuiet;
  }

  onHeartbeatRound(replies: HeartbeatReplies): void {
    const nowMs = this.#host.clock.monotonicMs();
    const isUntroubled = this.#host.isUntroubled(nowMs);
    this.#repeats = isUntroubled && this.#isRepeat(replies) ? this.#repeats + 1 : 0;
    this.#lastReplies = isUntroubled ? replies : undefined;
    this.#isQuiet = this.#repeats >= 2 && this.#replicasStayIdle(nowMs);
  }

  #replicasStayIdle(nowMs: number): boolean {
    const { replicas } = this.#host;
    if (replicas.size === 0) return false;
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
