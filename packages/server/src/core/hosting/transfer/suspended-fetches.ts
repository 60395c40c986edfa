/**
 * Keeps what a node has received of a replica snapshot while no member sends it, so that the next fetch resumes.
 *
 * A leader repeats its offer for as long as the snapshot is needed. The records are therefore dropped once the group
 * has had a leader and no offer for `snapshotIdleRoundsMax` rounds, or the node has no replica of it.
 *
 * State: the received state of each such group, and those rounds.
 */
import type { GroupId } from '@kvorum/common';
import type { ReceivedState } from './received-state.ts';

export interface SuspendedHost {
  isHosted(group: GroupId): boolean;
  /** Whether the replica has a leader, and is not waiting for its turn to fetch. */
  seemsUnneeded(group: GroupId): boolean;
  discard(received: ReceivedState): void;
}

export class SuspendedFetches {
  readonly #host: SuspendedHost;
  readonly #roundsMax: number;
  readonly #byGroup = new Map<GroupId, { readonly received: ReceivedState; unneededRounds: number }>();

  constructor(host: SuspendedHost, roundsMax: number) {
    this.#host = host;
    this.#roundsMax = roundsMax;
  }

  get isEmpty(): boolean {
    return this.#byGroup.size === 0;
  }

  add(received: ReceivedState): void {
    received.unload();
    this.#byGroup.set(received.group, { received, unneededRounds: 0 });
  }

  take(group: GroupId): ReceivedState | undefined {
    const suspended = this.#byGroup.get(group);
    this.#byGroup.delete(group);
    return suspended?.received;
  }

  /** Forgets the states, and leaves their records in the storage. */
  clear(): void {
    this.#byGroup.clear();
  }

  onHeartbeatRound(): void {
    for (const [group, suspended] of this.#byGroup) {
      suspended.unneededRounds = this.#host.seemsUnneeded(group) ? suspended.unneededRounds + 1 : 0;
      if (this.#host.isHosted(group) && suspended.unneededRounds <= this.#roundsMax) continue;
      this.#byGroup.delete(group);
      this.#host.discard(suspended.received);
    }
  }
}
