/**
 * Reads how many file descriptors the process may have open. Node.js raises the soft limit to the hard one when it
 * starts.
 */
import { existsSync, readFileSync } from 'node:fs';

const LIMITS = '/proc/self/limits';

/** Returns Infinity where there is no limit, as on Windows. */
export function descriptorLimit(): number {
  // A diagnostic report has the limit on every POSIX system, but takes much longer.
  const limit = existsSync(LIMITS)
    ? /^Max open files +(\d+)/m.exec(readFileSync(LIMITS, 'utf8'))?.[1]
    : (process.report.getReport() as { userLimits?: { open_files?: { soft?: unknown } } }).userLimits?.open_files?.soft;
  return Number(limit) || Infinity;
}
