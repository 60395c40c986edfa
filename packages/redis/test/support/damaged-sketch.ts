/** Seeded damage to the string of a HyperLogLog. */
import type { RandomStream } from '../../../../simulations/src/world/random-stream.ts';

export const HEADER_BYTES = 16;
export const NO_SKETCH = 'WRONGTYPE Key is not a valid HyperLogLog string value.';
export const CORRUPT = 'INVALIDOBJ Corrupted HLL object detected';

/** Replaces, inserts or removes a few bytes, or cuts the string. The result can still be valid. */
export function damaged(value: string, random: RandomStream): string {
  const at = random.pick([random.int(0, HEADER_BYTES), random.int(0, value.length), value.length - random.int(0, 2)]);
  const bytes = Array.from({ length: random.int(0, 3) }, () => String.fromCharCode(random.int(0, 255)));
  const removed = random.pick([bytes.length, bytes.length, 0, 1, value.length]);
  return value.slice(0, at) + bytes.join('') + value.slice(at + removed);
}
