/** What the client's core needs from its surroundings. */
import type { Clock, Dialer, Random } from '@kvorum/common';
import { backoffMs } from '../steps/retry.ts';
import type { ClientTimings } from '../timings.ts';

export interface ClientPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly dialer: Dialer;
  readonly timings: ClientTimings;
}

/** The pause before a request is sent again. */
export function resendDelayMs({ random, timings }: ClientPorts, attempts: number, hintMs?: number): number {
  return backoffMs(random, { pauseMsMin: timings.backoffMsMin, pauseMsMax: timings.backoffMsMax }, attempts, hintMs);
}
