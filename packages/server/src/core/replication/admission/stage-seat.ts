import type { Clock, Settings } from '@kvorum/common';
import type { AppliedStateStorage } from '../../storage/storage-ports.ts';

/** What the admission stages of one replica need of its seat. `ReplicaSeat` and `NodeServices` describe the fields. */
export interface StageSeat {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly settings: Settings;
  readonly stateStorage: AppliedStateStorage;
  readonly wake: () => void;
  readonly hostedGroups: () => number;
  readonly keyHolds?: { bytes: number };
}
