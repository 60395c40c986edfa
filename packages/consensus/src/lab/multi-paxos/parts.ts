/** The parts that the roles of a Multi-Paxos replica share. */
import type { Outbox } from '../../outbox.ts';
import type { TermParts } from '../term-log/parts.ts';
import type { AcceptorState } from './acceptor-state.ts';
import type { MultiPaxosTypes } from './types.ts';

export interface MultiPaxosParts extends TermParts {
  readonly state: AcceptorState;
  readonly outbox: Outbox<MultiPaxosTypes>;
}
