/** The types with which Raft implements `ReplicatedLog`. */
import type { NodeId } from '@kvorum/common';
import type { Effects, Input, RecoveredLog } from '../../replicated-log.ts';
import type { TermHardState, TermHeartbeat, TermLogTypes, TermReceipt } from '../term-log/types.ts';
import type { RaftMessage } from './messages.ts';

/** What is on disk for a group, besides its entries (Ongaro and Ousterhout, 2014, figure 2: persistent state). */
export interface RaftHardState extends TermHardState {
  /** The candidate that this member voted for in that term; 0 for none. */
  readonly votedFor: NodeId;
}

export type RecoveredRaft = RecoveredLog<RaftHardState>;

export type RaftReceipt = TermReceipt;
export type RaftHeartbeat = TermHeartbeat;
export type RaftTypes = TermLogTypes<RaftMessage, RaftHardState>;

export type RaftInput = Input<RaftTypes>;
export type RaftEffects = Effects<RaftTypes>;
