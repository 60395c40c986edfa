/** The parts that the roles of a Raft replica share. */
import type { Outbox } from '../../outbox.ts';
import type { TermParts } from '../term-log/parts.ts';
import type { RaftState } from './raft-state.ts';
import type { RaftTypes } from './types.ts';

export interface RaftParts extends TermParts {
  readonly state: RaftState;
  readonly outbox: Outbox<RaftTypes>;
}
