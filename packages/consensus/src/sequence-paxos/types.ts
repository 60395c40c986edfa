/**
 * The types with which Sequence Paxos implements `ReplicatedLog`: its hard state, its heartbeats and the receipts of
 * its writes.
 */
import type { Configuration, Effects, Input, RecoveredLog } from '../replicated-log.ts';
import type { Ballot } from './ballot.ts';
import type { Message } from './messages.ts';

/** What is on disk for a group, besides its entries. */
export interface HardState {
  readonly promisedBallot: Ballot;
  /** The ballot in which the whole log was accepted. */
  readonly acceptedBallot: Ballot;
  /** The stored decided index. It may lag behind the real one, and is never beyond the log that was written with it. */
  readonly decidedIndex: number;
  /** The configuration that the ballots belong to. Absent for the first one. */
  readonly configuration?: Configuration;
}

/** The state that a replica recovers from disk. */
export type Recovered = RecoveredLog<HardState>;

/** Describes a write: the length of the log that it makes durable, and the ballot that the log was accepted in. */
export interface PersistReceipt {
  readonly acceptedBallot: Ballot;
  readonly logLength: number;
  /** The number of the configuration that the ballot belongs to. Absent for the first one. */
  readonly configuration?: number | undefined;
}

/** The status that a member reports for one group in each heartbeat reply. */
export interface GroupHeartbeat {
  /** The ballot with which the member leads, or last tried to lead. */
  readonly ballot: Ballot;
  /** The ballot of the leader that the member knows. */
  readonly leaderBallot: Ballot;
  /** Whether the member sees a quorum-connected leader, itself included. */
  readonly happy: boolean;
  /** The member's decided index while it leads in the accept phase; otherwise 0. */
  readonly leadingDecidedIndex: number;
}

export interface SequencePaxosTypes {
  readonly message: Message;
  readonly hardState: HardState;
  readonly receipt: PersistReceipt;
  readonly heartbeat: GroupHeartbeat;
  /** The sender's promise when it took the snapshot: its entries were decided in no higher ballot. */
  readonly proof: Ballot;
}

export type SequencePaxosInput = Input<SequencePaxosTypes>;
export type SequencePaxosEffects = Effects<SequencePaxosTypes>;
