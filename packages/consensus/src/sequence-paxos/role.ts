/** The dependencies that the leader and follower roles share. */
import type { NodeId } from '@kvorum/common';
import type { LogLimits } from '../protocol-limits.ts';
import type { Outbox } from '../outbox.ts';
import type { ReplicaState } from './replica-state.ts';
import type { SequencePaxosTypes } from './types.ts';

export interface RoleDependencies {
  readonly state: ReplicaState;
  readonly outbox: Outbox<SequencePaxosTypes>;
  /** The other members. */
  readonly others: readonly NodeId[];
  readonly limits: LogLimits;
}
