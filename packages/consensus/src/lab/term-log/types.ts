/**
 * The types that Raft and Multi-Paxos share. Both replicate a log term by term. They differ in who may lead, and in
 * when an entry is decided (Howard and Mortier, "Paxos vs Raft: Have we reached consensus on distributed consensus?",
 * 2020).
 */
import type { LogTypes } from '../../replicated-log.ts';
import type { TermRun } from './terms.ts';

/** What is on disk for a group, besides its entries. */
export interface TermHardState {
  /** The latest term that this member has seen. */
  readonly term: number;
  /** Where each term begins in the log. */
  readonly logTerms: readonly TermRun[];
  /** The stored decided index. It may lag behind the real one, and is never beyond the log that was written with it. */
  readonly decidedIndex: number;
}

/** Describes the state that a write makes durable. */
export interface TermReceipt {
  /** The term on disk. A vote in that term is written with it. */
  readonly term: number;
  /**
   * The number of truncations before the write. A write from before a truncation proves nothing about the replacing
   * entries.
   */
  readonly cuts: number;
  readonly logLength: number;
}

/**
 * The status that a member reports for one group in each heartbeat reply. A leader's heartbeat replaces Raft's empty
 * append, so that two nodes exchange one frame for all their groups.
 */
export interface TermHeartbeat {
  readonly term: number;
  /** Whether it leads that term. */
  readonly leading: boolean;
  readonly decidedIndex: number;
}

export interface TermLogTypes<M, H extends TermHardState> extends LogTypes {
  readonly message: M;
  readonly hardState: H;
  readonly receipt: TermReceipt;
  readonly heartbeat: TermHeartbeat;
  /** The terms of the sender's log, which include that of the snapshot's last entry, and the sender's current term. */
  readonly proof: readonly TermRun[];
}
