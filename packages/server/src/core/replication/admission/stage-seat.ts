import type { Clock, Settings } from '@kvorum/common';
import type { AppliedStateStorage } from '../../storage/storage-ports.ts';
import type { GroupLimits } from '../../support/group-limits.ts';

/** What the admission stages of one replica need of its seat. `LogSeat` describes the fields. */
export interface StageSeat {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly settings: Settings;
  readonly limits: GroupLimits;
  readonly stateStorage: AppliedStateStorage;
  readonly wake: () => void;
  readonly keyHolds?: { bytes: number };
}
