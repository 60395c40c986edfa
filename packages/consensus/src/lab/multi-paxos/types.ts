/** The types with which Multi-Paxos implements `ReplicatedLog`. */
import type { Effects, Input, RecoveredLog } from '../../replicated-log.ts';
import type { TermRun } from '../term-log/terms.ts';
import type { TermHardState, TermLogTypes } from '../term-log/types.ts';
import type { MultiPaxosMessage } from './messages.ts';

/** What is on disk for a group, besides its entries. Its term is the ballot that the member has promised. */
export interface MultiPaxosHardState extends TermHardState {
  /** The ballot in which each entry was last accepted. The ballots decrease along the log. */
  readonly accepted: readonly TermRun[];
}

export type RecoveredMultiPaxos = RecoveredLog<MultiPaxosHardState>;
export type MultiPaxosTypes = TermLogTypes<MultiPaxosMessage, MultiPaxosHardState>;
export type MultiPaxosInput = Input<MultiPaxosTypes>;
export type MultiPaxosEffects = Effects<MultiPaxosTypes>;
