/** Seeded random choices. */
import type { Random } from '@kvorum/common';
import { encodeUtf8, murmur3 } from '@kvorum/common';
import { xoroshiro128plus } from 'pure-rand/generator/xoroshiro128plus';

export class Chance implements Random {
  readonly #generator: ReturnType<typeof xoroshiro128plus>;

  /** Each purpose has its own stream, so that one more draw for the network does not change the load. */
  constructor(seed: number, purpose: string) {
    this.#generator = xoroshiro128plus(murmur3(encodeUtf8(purpose), seed));
  }

  nextUint32(): number {
    return this.#generator.next() >>> 0;
  }

  /** A number in [0, 1). */
  fraction(): number {
    return this.nextUint32() / 2 ** 32;
  }

  /** An integer in [0, end). */
  below(end: number): number {
    return Math.floor(this.fraction() * end);
  }

  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)] as T;
  }

  shuffle<T>(items: readonly T[]): T[] {
    const keyed = items.map((item) => ({ item, key: this.nextUint32() }));
    return keyed.sort((a, b) => a.key - b.key).map(({ item }) => item);
  }
}
