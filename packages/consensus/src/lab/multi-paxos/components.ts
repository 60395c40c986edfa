/** The components that the roles of a Multi-Paxos replica share. */
import type { Outbox } from '../../outbox.ts';
import type { TermComponents } from '../term-log/components.ts';
import type { AcceptorState } from './acceptor-state.ts';
import type { MultiPaxosTypes } from './types.ts';

export interface MultiPaxosComponents extends TermComponents {
  readonly state: AcceptorState;
  readonly outbox: Outbox<MultiPaxosTypes>;
}
