/**
 * The one kind of replica that a node hosts. `LogReplica` implements it, and documents its members. Any other `Replica`
 * reaches the node through lab/adapter.ts.
 */
import type { LogTypes } from '@kvorum/consensus';
import type { LogState } from './applied-view.ts';
import type { Cuts } from './cuts.ts';
import type { DecisionGate } from './decision-gate.ts';
import type { LogReplica } from './log-replica.ts';
import type { LogView, Replica } from './replication-protocol.ts';

type Logged = LogReplica<LogTypes>;
type Rounds = 'position' | 'canSkip' | 'staysIdle' | 'isObserved';
type Ticks = 'hasNearDeadline' | 'tickNeed' | 'tickEarly';
type Batching = 'awaitsDecision' | 'applyNow' | 'purposeAt';

export interface HostedReplica extends Replica, Pick<Logged, Rounds | Ticks | Batching> {
  /** The protocol's own replica, if this one is an adapter. */
  readonly adapted?: Replica;
  readonly isVoter: boolean;
  readonly applied: LogState;
  readonly log: LogView;
  readonly cuts: Pick<Cuts, 'onDurableLayout' | 'loggedCounts' | 'isWaiting' | 'concerns' | 'judge'>;
  readonly decisions: Pick<DecisionGate, 'readIndex' | 'expectPause' | 'pause' | 'hasUrgentRenewal'>;
  readonly credit: Pick<Logged['credit'], 'onMessage' | 'readClock'>;
  readonly directReader: Pick<Logged['directReader'], 'read'>;
  readonly batchedApply: Pick<Logged['batchedApply'], 'isBatchFull'>;
}
