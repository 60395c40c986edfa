/**
 * Computes what the health probes report: whether the member reaches a quorum, and which of its replicas are caught up.
 * Heartbeat rounds supply the evidence, so a probe sends no message. Nothing in the node depends on the answers.
 *
 * State: the catch-up of each replica, when a quorum last answered, and whether the node has caught up since it
 * started. Invariant: evidence expires, so a node that was paused or cut off must prove both again.
 */
import type { Clock, GroupId, Layout, NodeId, Timings } from '@kvorum/common';
import { CatchUp } from './catch-up.ts';
import type { GroupReplica } from '../../replication/group-replica.ts';

export interface FitnessHost {
  readonly self: NodeId;
  readonly replicas: ReadonlyMap<GroupId, GroupReplica>;
  layout(): Layout;
  heartbeatDelayMs(): number;
  answers(node: NodeId): boolean;
  copiedBytesOf(group: GroupId): number | undefined;
}

type Answers = ReadonlyMap<NodeId, Uint8Array>;

/** A heartbeat round, and the time of its last repetition. */
interface Round {
  atMs: number;
}

/** Evidence outlasts an election or a few missed heartbeats, also when the rounds have grown longer than configured. */
const EVIDENCE_ROUNDS = 20;
const EVIDENCE_LONG_ROUNDS = 3;
const NO_ANSWERS: Answers = new Map();

export class NodeFitness {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #timings: Timings;
  readonly #host: FitnessHost;
  readonly #progress = new WeakMap<GroupReplica, { readonly catchUp: CatchUp; reportedIn: Round }>();
  #round: Round = { atMs: -Infinity };
  #quorumIn: Round = { atMs: -Infinity };
  #isLevel = false;
  #hasCaughtUp = false;
  #isNewcomer: boolean;

  constructor(clock: Pick<Clock, 'monotonicMs'>, timings: Timings, host: FitnessHost) {
    this.#clock = clock;
    this.#timings = timings;
    this.#host = host;
    const firstLayout = host.layout();
    const isMember = firstLayout.groups.some(({ members }) => members.includes(host.self));
    this.#isNewcomer = !isMember && hasMovesTo(host.self, firstLayout);
  }

  /**
   * Whether the node began without replicas, as after `cluster add` or `--replace`, and its first ones are still moving
   * to it.
   */
  get isNewcomer(): boolean {
    return this.#isNewcomer;
  }

  /**
   * Whether a majority of at least one group answers. The loss of one group must not take every node out of service.
   */
  get reachesQuorum(): boolean {
    return this.#isFresh(this.#quorumIn, this.#clock.monotonicMs());
  }

  /** Whether the node has been caught up, in all its groups that had a quorum, at some time since it started. */
  get hasCaughtUp(): boolean {
    return this.#hasCaughtUp;
  }

  /** Whether, in the last round, every replica had a leader and had applied all that it reported as decided. */
  get isLevel(): boolean {
    return this.#isLevel;
  }

  /** A replica without a log has nothing to catch up with. */
  isCaughtUp(replica: GroupReplica): boolean {
    if (replica.view.log === undefined) return true;
    const progress = this.#progress.get(replica);
    return progress?.catchUp.isCaughtUp === true && this.#isFresh(progress.reportedIn, this.#clock.monotonicMs());
  }

  /** Takes the evidence of a heartbeat round. */
  onAnswers(byGroup: ReadonlyMap<GroupId, Answers>, nowMs: number): void {
    const host = this.#host;
    const layout = host.layout();
    this.#isNewcomer &&= hasMovesTo(host.self, layout);
    this.#round = { atMs: nowMs };
    this.#isLevel = true;
    let isBehind = false;
    for (const { id, members } of layout.groups) {
      const replica = host.replicas.get(id);
      const answers = byGroup.get(id) ?? NO_ANSWERS;
      if (replica !== undefined && !this.#track(replica, answers, nowMs)) this.#isLevel = false;
      // Once a round has found a quorum, only the first catch-up needs the other groups.
      if (this.#quorumIn === this.#round && this.#hasCaughtUp) continue;
      const own = members.includes(host.self) ? replica : undefined;
      // A learner sends no heartbeat for its group, and is part of no quorum.
      const votes = (node: NodeId): boolean =>
        own?.view.log === undefined
          ? host.answers(node)
          : node === host.self
            ? own.heartbeat() !== undefined
            : answers.has(node);
      if (2 * members.filter(votes).length <= members.length) continue;
      this.#quorumIn = this.#round;
      isBehind ||= own !== undefined && !this.isCaughtUp(own);
    }
    this.#hasCaughtUp ||= this.#quorumIn === this.#round && !isBehind;
  }

  /** Renews the evidence of the last round, which a quiet one repeats. */
  onQuietRound(nowMs: number): void {
    this.#round.atMs = nowMs;
  }

  /** Returns whether the replica is level with a leader. */
  #track(replica: GroupReplica, answers: Answers, nowMs: number): boolean {
    if (this.#host.copiedBytesOf(replica.group) !== undefined) {
      this.#progress.delete(replica);
      return false;
    }
    const position = replica.core.position(answers);
    if (position === undefined) return false;
    let progress = this.#progress.get(replica);
    if (progress === undefined || !this.#isFresh(progress.reportedIn, nowMs)) {
      progress = { catchUp: new CatchUp(), reportedIn: this.#round };
      this.#progress.set(replica, progress);
    }
    progress.reportedIn = this.#round;
    progress.catchUp.onRound(position.leaderIndex, position.appliedIndex);
    return position.appliedIndex >= position.leaderIndex;
  }

  #isFresh({ atMs }: Round, nowMs: number): boolean {
    const { heartbeatRoundMs } = this.#timings;
    return (
      nowMs - atMs <= Math.max(EVIDENCE_ROUNDS * heartbeatRoundMs, EVIDENCE_LONG_ROUNDS * this.#host.heartbeatDelayMs())
    );
  }
}

function hasMovesTo(node: NodeId, { groups }: Layout): boolean {
  return groups.some(({ move }) => move?.state !== 'cancelled' && move?.members.includes(node) === true);
}
