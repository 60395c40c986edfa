/** The cursors of scans. Stateless. */
import { createHash } from 'node:crypto';

export const RUN_PAGES_MAX = 128;
/** The upper bound of the cursors of single positions. Those of runs lie above it. */
const SINGLE_MAX = 2 ** 52;

/**
 * A digest of what is scanned and of the position, so repeated scans share their cursors. It is below 2^53, because
 * some clients make a cursor a number.
 */
export function cursorOf(scope: string, position: string): string {
  const digest = createHash('sha1').update(`${scope.length}:${scope}${position}`, 'latin1').digest();
  return String(1n + (digest.readBigUInt64BE() >> 12n));
}

/** The first of the `RUN_PAGES_MAX` cursors of a run, which are below 2^53 too. */
export function runIdOf(scope: string, content: string): number {
  return SINGLE_MAX + RUN_PAGES_MAX * (1 + (Number(cursorOf(scope, content)) % (SINGLE_MAX / RUN_PAGES_MAX - 1)));
}

/** Returns the cursor's index in its run; undefined for the cursor of a single position. */
export function placeInRun(cursor: number): number | undefined {
  return cursor > SINGLE_MAX ? cursor % RUN_PAGES_MAX : undefined;
}
