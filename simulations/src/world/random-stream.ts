/**
 * Seeded randomness. Each purpose has a stream of its own, so that one more draw for the network does not shift the
 * faults.
 */
import type { Random } from '@kvorum/common';
import { encodeUtf8, murmur3 } from '@kvorum/common';
import { uniformInt } from 'pure-rand/distribution/uniformInt';
import type { RandomGenerator } from 'pure-rand/types/RandomGenerator';
import { xoroshiro128plus } from 'pure-rand/generator/xoroshiro128plus';

export class RandomStream implements Random {
  readonly purpose: string;
  #generator: RandomGenerator;

  constructor(seed: number, purpose: string) {
    this.purpose = purpose;
    this.#generator = generatorOf(seed, purpose);
  }

  /** Restarts the stream from another seed. */
  reseed(seed: number): void {
    this.#generator = generatorOf(seed, this.purpose);
  }

  nextUint32(): number {
    return this.#generator.next() >>> 0;
  }

  /** A uniform integer of [from, to]. */
  int(from: number, to: number): number {
    return uniformInt(this.#generator, from, to);
  }

  /** True with the given probability. */
  chance(probability: number): boolean {
    return this.nextUint32() < probability * 2 ** 32;
  }

  pick<T>(items: readonly T[]): T {
    const item = items[this.int(0, items.length - 1)];
    if (item === undefined) throw new RangeError('nothing to pick from');
    return item;
  }

  shuffle<T>(items: readonly T[]): T[] {
    const result = [...items];
    for (let i = result.length - 1; i > 0; i -= 1) {
      const j = this.int(0, i);
      [result[i], result[j]] = [result[j] as T, result[i] as T];
    }
    return result;
  }
}

function generatorOf(seed: number, purpose: string): RandomGenerator {
  return xoroshiro128plus(murmur3(encodeUtf8(purpose), seed));
}

/** The streams that a branch can reseed: those of the faults, all but those of the faults and the workload, or all. */
export const randomParts = ['faults', 'timing', 'all'] as const;
export type RandomPart = (typeof randomParts)[number];

/** The time at which a run switches some of its random streams to another seed. */
export interface Branch {
  readonly atMs: number;
  readonly seed: number;
  readonly part: RandomPart;
}

/**
 * All random streams of a world. Two runs with one seed can diverge at a chosen time, by reseeding some or all streams.
 */
export class RandomSource {
  readonly #streams: RandomStream[] = [];
  readonly #seeds: Record<Exclude<RandomPart, 'all'> | 'load', number>;

  constructor(seed: number) {
    this.#seeds = { faults: seed, timing: seed, load: seed };
  }

  stream(purpose: string): RandomStream {
    const stream = new RandomStream(this.#seeds[partOf(purpose)], purpose);
    this.#streams.push(stream);
    return stream;
  }

  /** Reseeds the streams of `part`, including those that are created later. */
  branch(seed: number, part: RandomPart): void {
    for (const name of ['faults', 'timing', 'load'] as const)
      if (part === 'all' || part === name) this.#seeds[name] = seed;
    for (const stream of this.#streams) {
      if (part === 'all' || part === partOf(stream.purpose)) stream.reseed(seed);
    }
  }
}

function partOf(purpose: string): Exclude<RandomPart, 'all'> | 'load' {
  if (purpose.endsWith('faults') || purpose.startsWith('bit ')) return 'faults';
  return purpose.startsWith('workload') ? 'load' : 'timing';
}
