/** Implements the Clock port with the clocks and timers of the process. */
import { uptime } from 'node:os';
import { performance } from 'node:perf_hooks';
import type { Clock } from '@kvorum/common';
import { Suspensions } from './suspensions.ts';

const monotonicMs = (): number => performance.now();
const wallMs = (): number => Date.now();
const suspensions = new Suspensions({ monotonicMs, wallMs, uptimeMs });

/** A sandbox may refuse to tell the uptime. No suspension counts there. */
function uptimeMs(): number {
  try {
    return uptime() * 1000;
  } catch {
    return NaN;
  }
}

export const systemClock: Clock = {
  monotonicMs,
  wallMs,
  suspendedMs: () => suspensions.totalMs(),
  setTimer: (delayMs, callback) => {
    // Node.js 22 prints a warning for a negative delay.
    const timer = setTimeout(callback, Math.max(0, delayMs));
    return () => clearTimeout(timer);
  },
  // Runs after the poll phase, when all socket input of this turn has been processed.
  defer: (callback) => void setImmediate(callback),
};
