/**
 * A Bloom filter rules out most absent keys without a read of their block (Bloom, "Space/Time Trade-offs in Hash Coding
 * with Allowable Errors", 1970). With ten bits per key, the false positive rate is about 1 %.
 */
const BITS_PER_KEY = 10;
const HASHES = 6;

/** Builds a filter from the {@link fnv1a} hashes of the keys. */
export function filterOf(hashes: readonly number[]): Uint8Array {
  const filter = new Uint8Array(Math.ceil((hashes.length * BITS_PER_KEY) / 8));
  for (const hash of hashes) {
    for (let nth = 0; nth < HASHES; nth += 1) {
      const bit = bitOf(hash, nth, filter.length);
      filter[bit >>> 3] = (filter[bit >>> 3] as number) | (1 << (bit & 7));
    }
  }
  return filter;
}

/** Whether a key with this hash may be in the filter that occupies [start, end) of `bytes`. */
export function mayHave(hash: number, bytes: Uint8Array, start: number, end: number): boolean {
  for (let nth = 0; nth < HASHES; nth += 1) {
    const bit = bitOf(hash, nth, end - start);
    if (((bytes[start + (bit >>> 3)] as number) & (1 << (bit & 7))) === 0) return false;
  }
  return true;
}

/**
 * The `nth` bit of a key in the filter. All are derived from two hashes (Kirsch and Mitzenmacher, "Less Hashing, Same
 * Performance", 2006).
 */
function bitOf(hash: number, nth: number, bytes: number): number {
  const step = (hash >>> 17) | (hash << 15) | 1;
  // With all three numbers unsigned, V8 divides integers, which takes half the time.
  return (((hash + Math.imul(nth, step)) >>> 0) % ((bytes * 8) >>> 0)) >>> 0;
}
