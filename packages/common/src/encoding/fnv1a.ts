/** The hash function of in-memory tables and on-disk filters. */

const OFFSET_BASIS = 0x811c9dc5;
const PRIME = 0x01000193;

/**
 * Returns the FNV-1a hash (Fowler, Noll and Vo) of the bytes in [start, end), with a final mixing step, as an unsigned
 * 32-bit integer. Each seed gives a different hash function.
 */
export function fnv1a(bytes: Uint8Array, start = 0, end = bytes.length, seed = 0): number {
  let hash = OFFSET_BASIS ^ seed;
  for (let i = start; i < end; i += 1) hash = Math.imul(hash ^ (bytes[i] as number), PRIME);
  hash = Math.imul(hash ^ (hash >>> 15), 0x85ebca6b);
  return (hash ^ (hash >>> 13)) >>> 0;
}
