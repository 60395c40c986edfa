/** The size limits and timeouts of the replicated logs and the replicated registers. */
import type { Limits, Timings } from '@kvorum/common';
import { defaultLimits, defaultTimings } from '@kvorum/common';

export type LogLimits = Pick<Limits, 'messageEntryBytesMax' | 'acceptsInFlightMax'> &
  Pick<Timings, 'stalledAcceptRoundsMax' | 'quorumLostRoundsMax'>;

/** An operation that has had no effect is refused after `forwardRoundsMax`. */
export type RegisterLimits = Pick<Limits, 'repairBytesMax'> &
  Pick<Timings, 'forwardRoundsMax' | 'fastRoundPauseRounds'>;

export const defaultProtocolLimits: LogLimits & RegisterLimits = { ...defaultLimits, ...defaultTimings };
