/** The dependencies that all roles of a member share. */
import type { NodeId } from '@kvorum/common';
import type { LogLimits } from '../../protocol-limits.ts';
import type { Outbox } from '../../outbox.ts';
import type { TermLogMessage } from './messages.ts';
import type { TermState } from './term-state.ts';
import type { TermHardState, TermLogTypes } from './types.ts';

type TermOutbox = Pick<
  Outbox<TermLogTypes<TermLogMessage, TermHardState>>,
  'send' | 'sendAfterPersist' | 'emit' | 'readOutcome'
>;

export interface TermComponents {
  readonly self: NodeId;
  readonly state: TermState<TermHardState>;
  readonly outbox: TermOutbox;
  /** The other members. */
  readonly others: readonly NodeId[];
  readonly limits: LogLimits;
}
