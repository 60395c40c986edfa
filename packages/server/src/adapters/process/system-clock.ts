/** Implements the Clock port with the clocks and timers of the process. */
import { performance } from 'node:perf_hooks';
import type { Clock } from '@kvorum/common';

export const systemClock: Clock = {
  monotonicMs: () => performance.now(),
  wallMs: () => Date.now(),
  setTimer: (delayMs, callback) => {
    const timer = setTimeout(callback, delayMs);
    return () => clearTimeout(timer);
  },
  // Runs after the poll phase, when all socket input of this turn has been processed.
  defer: (callback) => void setImmediate(callback),
};
