/** The components that the roles of a Raft replica share. */
import type { Outbox } from '../../outbox.ts';
import type { TermComponents } from '../term-log/components.ts';
import type { RaftState } from './raft-state.ts';
import type { RaftTypes } from './types.ts';

export interface RaftComponents extends TermComponents {
  readonly state: RaftState;
  readonly outbox: Outbox<RaftTypes>;
}
