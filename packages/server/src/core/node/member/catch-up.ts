/**
 * Decides whether one replica is caught up with its leader. Under load a follower always trails the leader, so lag is
 * measured in heartbeat rounds: the replica notes a decided index of the leader, and counts the rounds until it has
 * applied that index.
 *
 * State: that index, its age, and the verdict. Invariant: the bound for becoming caught up is tighter than the one for
 * staying so, which keeps the verdict from flapping.
 */
const ENTER_ROUNDS_MAX = 10;
const STAY_ROUNDS_MAX = 30;

export class CatchUp {
  #target: number | undefined;
  #rounds = 0;
  #isCaughtUp = false;

  get isCaughtUp(): boolean {
    return this.#isCaughtUp;
  }

  /** To be called in each round in which the leader has reported its decided index. */
  onRound(leaderIndex: number, appliedIndex: number): void {
    this.#rounds += 1;
    if (this.#target !== undefined && appliedIndex < this.#target) {
      this.#isCaughtUp &&= this.#rounds <= STAY_ROUNDS_MAX;
      return;
    }
    const wasQuick = this.#target !== undefined && this.#rounds <= ENTER_ROUNDS_MAX;
    this.#isCaughtUp ||= wasQuick || appliedIndex >= leaderIndex;
    this.#target = leaderIndex;
    this.#rounds = 0;
  }
}
