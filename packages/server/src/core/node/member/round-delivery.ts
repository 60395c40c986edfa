/**
 * Delivers a heartbeat round to the replicas: the peers' answers for each group, and whether this node is fit to lead
 * it. The replicas start their elections from these rounds. A quiet round is not delivered (quiet-rounds.ts).
 *
 * State: when the last round ended.
 */
import type { Counter, NodeId } from '@kvorum/common';
import { METADATA_PROTOCOL } from '@kvorum/common';
import { answersByGroup } from '../../cluster/peers/heartbeats.ts';
import type { HeartbeatReplies } from '../../cluster/peers/liveness.ts';
import type { MemberComponents } from './member-components.ts';

export class RoundDelivery {
  readonly #host: MemberComponents;
  readonly #leaderlessSeconds: Counter;
  #lastRoundMs: number;

  constructor(host: MemberComponents, leaderlessSeconds: Counter) {
    this.#host = host;
    this.#leaderlessSeconds = leaderlessSeconds;
    this.#lastRoundMs = host.clock.monotonicMs();
  }

  onHeartbeatRound(replies: HeartbeatReplies): void {
    const { clock, liveness, quietRounds, fitness } = this.#host;
    const nowMs = clock.monotonicMs();
    liveness.onRound(replies, this.#wantsToLead());
    if (quietRounds.isQuiet) fitness.onQuietRound(nowMs);
    else this.#deliver(replies, nowMs);
    this.#lastRoundMs = nowMs;
  }

  #deliver(replies: HeartbeatReplies, nowMs: number): void {
    const { self, replicas, liveness, balancer, fitness, disk, receiver, delayNotice, set } = this.#host;
    const roundSeconds = (nowMs - this.#lastRoundMs) / 1000;
    const byGroup = answersByGroup(replies);
    const { delayed } = liveness;
    fitness.onAnswers(byGroup, nowMs);
    for (const [group, replica] of replicas) {
      if (replica.leader === 0) this.#leaderlessSeconds.add(roundSeconds);
      let answers = byGroup.get(group) ?? new Map<NodeId, Uint8Array>();
      if (delayed.size > 0 && replica.leader === self && !liveness.hasPromptMajority(replica.members, answers))
        delayNotice.onDelayedRequest();
      const unwanted = balancer.unwantedLeaderOf(replica, nowMs);
      // Only Sequence Paxos can object to a leader. The other protocols replace one that seems silent.
      if (unwanted !== undefined && replica.protocol.name !== METADATA_PROTOCOL)
        answers = new Map([...answers].filter(([member]) => member !== unwanted));
      // An elected replica that needs a snapshot or shadows would block its group until it has them, so it lets another
      // member start an election.
      const lacksState = receiver.isAwaited(group) || set.isHeldUp(group, receiver);
      const isUnfit = (disk.isBlocked && !disk.leadsReadOnly(replica)) || lacksState;
      replica.onHeartbeatRound(answers, isUnfit, nowMs, delayed, unwanted);
    }
  }

  #wantsToLead(): boolean {
    const { disk, balancer } = this.#host;
    return !disk.isBlocked && !disk.shouldHandOver && !disk.isLow && !balancer.isLeaving && !this.#isCatchingUp();
  }

  /** Whether this node, as a leader, would have to catch up before it could serve. */
  #isCatchingUp(): boolean {
    const { learning, receiver, replicas } = this.#host;
    if (!learning.isEmpty || receiver.isFetching) return true;
    return [...replicas.values()].some(({ applied, cuts }) => applied.isBehind || cuts.isWaiting);
  }
}
