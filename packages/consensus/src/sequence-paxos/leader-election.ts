/**
 * Ballot leader election of one group (Ng, Haridi and Carbone, "Omni-Paxos: Breaking the Barriers of Partial
 * Connectivity", EuroSys 2023, section 5): only a quorum-connected node becomes leader, so that one node that sees a
 * majority is enough, whatever the other links do.
 *
 * A node is happy while it sees a leader that is itself happy, or leads with a quorum that would follow it. An unhappy
 * node raises its ballot above all it has seen, if it is quorum-connected and none of its neighbours is happy: a happy
 * neighbour means that a leader serves, even one that this node cannot see.
 *
 * A node that objects to its leader reports itself unhappy, but goes on following. It raises its ballot once a quorum
 * without the leader answers and none of those neighbours is happy, so one bad link deposes nobody.
 *
 * Invariants: `leaderBallot` only grows; a node's own ballot is above every leader it had seen when it raised it, so a
 * ballot is never reused, after a restart either (the stored promise is the first leader it knows).
 */
import type { NodeId } from '@kvorum/common';
import { mark } from '../marks.ts';
import type { Ballot } from './ballot.ts';
import { BALLOT_NUMBER_MAX, compareBallots, maxBallot, sameBallot } from './ballot.ts';
import { majorityOf } from '../quorum.ts';
import type { GroupHeartbeat } from './types.ts';

export class LeaderElection {
  readonly #members: number;
  #ownBallot: Ballot;
  #leaderBallot: Ballot;
  #happy = false;
  #hasFollowers = false;
  #unwantedLeader: NodeId | undefined;
  /** How many more rounds this node waits before its first election, so that the preferred members can go first. */
  #roundsToWait: number;
  /**
   * Whether a new leader has appeared since the last round ended. Its answer in this round may predate its election.
   */
  #isLeaderNew = false;
  /**
   * The leader ballot at the end of the last round, unless that leader was too new for the round's answers to confirm
   * it.
   */
  #confirmedBallot: Ballot | undefined;

  /**
   * `priority` is 1 to `members`, the highest for the member that is preferred as leader. `promised` is the promise on
   * disk; the zero ballot for a new replica.
   */
  constructor(self: NodeId, priority: number, members: number, promised: Ballot) {
    this.#members = members;
    this.#ownBallot = { number: 0, priority, node: self };
    this.#leaderBallot = promised;
    // The extra round allows for a preferred member that started almost a round later, so that its rounds end later.
    this.#roundsToWait = priority === members ? 0 : members - priority + 1;
  }

  get ownBallot(): Ballot {
    return this.#ownBallot;
  }

  get leaderBallot(): Ballot {
    return this.#leaderBallot;
  }

  get happy(): boolean {
    return this.#happy;
  }

  /** Whether this node wants its leader replaced. @internal */
  get objects(): boolean {
    return this.#leaderBallot.node === this.#unwantedLeader;
  }

  /** Whether this node is happy because of the last round's answers, and not only because a leader is new. @internal */
  get isSettled(): boolean {
    return this.#confirmedBallot === this.#leaderBallot && this.#happy;
  }

  /**
   * Whether a majority, this node included, answered in the last round and knows no higher leader, and so would follow
   * this node.
   */
  get hasFollowers(): boolean {
    return this.#hasFollowers;
  }

  /** Whether this node has won the election, and should lead with its own ballot. */
  get elected(): boolean {
    return this.#ownBallot.number > 0 && sameBallot(this.#leaderBallot, this.#ownBallot);
  }

  /** Learns of a new leader before the round ends, so that fewer nodes start a competing election. */
  onNews(heartbeat: GroupHeartbeat): void {
    const isFromLeader = sameBallot(heartbeat.leaderBallot, heartbeat.ballot);
    if (heartbeat.happy && isFromLeader) this.#onActiveLeader(heartbeat.ballot);
  }

  /** Notes the leader that a promise reveals, which no heartbeat may have announced yet. */
  onPromised(ballot: Ballot): void {
    this.#onActiveLeader(ballot);
  }

  #onActiveLeader(ballot: Ballot): void {
    if (compareBallots(ballot, this.#leaderBallot) <= 0) return;
    this.#leaderBallot = ballot;
    this.#happy = true;
    this.#isLeaderNew = true;
  }

  /** Names the node that this one does not want as its leader, if any. @internal */
  objectTo(node: NodeId | undefined): void {
    this.#unwantedLeader = node;
  }

  /** Processes the answers of one heartbeat round. A node with a stalled disk neither leads nor starts an election. */
  onHeartbeatRound(replies: ReadonlyMap<NodeId, GroupHeartbeat>, stalled = false): void {
    const answers = [...replies.values()];
    // A ballot with number 0 means that the member never tried to lead.
    for (const { ballot } of answers) {
      if (ballot.number > 0) this.#leaderBallot = maxBallot(this.#leaderBallot, ballot);
    }
    const followers = answers.filter((answer) => compareBallots(answer.leaderBallot, this.#ownBallot) <= 0);
    this.#hasFollowers = !stalled && this.#isMajority(followers.length);
    if (this.elected && !this.#hasFollowers) this.#yield(answers);
    this.#happy = this.#seesLeader(answers);
    this.#confirmedBallot = this.#isLeaderNew ? undefined : this.#leaderBallot;
    this.#isLeaderNew = false;
    if (stalled) {
      mark('stalled-disk');
      // A stalled leader would block the group. It reports itself unhappy, so that another node starts an election.
      if (this.elected) this.#happy = false;
      return;
    }
    // The preference applies only to the first election.
    if (this.#happy) this.#roundsToWait = 0;
    if (this.elected && this.#hasFollowers && answers.some((answer) => this.#isLeftBehind(answer))) {
      mark('left-behind-member');
      this.#takeOver(answers);
      return;
    }
    if (this.objects) {
      const others = answers.filter(({ ballot }) => ballot.node !== this.#unwantedLeader);
      const isMajorityUnhappy = this.#isMajority(others.length) && !others.some(({ happy }) => happy);
      if (isMajorityUnhappy) return this.#takeOver(answers);
    }
    if (this.#happy || !this.#isMajority(answers.length) || answers.some((answer) => answer.happy)) return;
    if (this.#roundsToWait > 0) this.#roundsToWait -= 1;
    else this.#takeOver(answers);
  }

  #seesLeader(answers: readonly GroupHeartbeat[]): boolean {
    // A leader that was just elected may have answered before its election.
    if (this.#isLeaderNew) return true;
    if (!this.elected) return answers.some((answer) => answer.happy && sameBallot(answer.ballot, this.#leaderBallot));
    return this.#hasFollowers;
  }

  /**
   * Adopts a higher leader that a neighbour sees. A leader that has lost its followers steps down if a neighbour sees
   * an active higher leader, even one that it cannot reach itself.
   */
  #yield(answers: readonly GroupHeartbeat[]): void {
    for (const { happy, leaderBallot } of answers) {
      if (!happy || compareBallots(leaderBallot, this.#leaderBallot) <= 0) continue;
      mark('yielded-to-unseen-leader');
      this.#leaderBallot = leaderBallot;
    }
  }

  /**
   * Whether the member cannot follow this leader, because it promised a higher ballot whose owner never became leader.
   */
  #isLeftBehind(answer: GroupHeartbeat): boolean {
    return !answer.happy && compareBallots(answer.leaderBallot, this.#ownBallot) > 0;
  }

  /**
   * Starts an election without waiting for a timeout, because the current leader is transferring leadership to this
   * node.
   */
  onTimeoutNow(ballot: Ballot): void {
    if (sameBallot(ballot, this.#leaderBallot)) this.#takeOver([]);
  }

  #takeOver(answers: readonly GroupHeartbeat[]): void {
    let highestNumber = this.#leaderBallot.number;
    for (const { leaderBallot } of answers) highestNumber = Math.max(highestNumber, leaderBallot.number);
    // The ballot numbers are exhausted.
    if (highestNumber >= BALLOT_NUMBER_MAX) return;
    this.#ownBallot = { ...this.#ownBallot, number: highestNumber + 1 };
    this.#leaderBallot = this.#ownBallot;
    this.#happy = true;
    this.#hasFollowers = true;
  }

  /** Whether `others` nodes and this one form a majority. */
  #isMajority(others: number): boolean {
    return others + 1 >= majorityOf(this.#members);
  }
}
