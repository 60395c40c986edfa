/** The cursors of scans. Stateless. */
import { createHash } from 'node:crypto';

/**
 * A digest of what is scanned and of the position, so repeated scans share their cursors. It is below 2^53, because some clients make a
 * cursor a number.
 */
export function cursorOf(scope: string, position: string): string {
  const digest = createHash('sha1').update(`${scope.length}:${scope}${position}`, 'latin1').digest();
  return String(1n + (digest.readBigUInt64BE() >> 12n));
}
