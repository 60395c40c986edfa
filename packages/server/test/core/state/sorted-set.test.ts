import { Noise } from '@kvorum/testing';
import { expect, it } from 'vitest';
import { SortedSet } from '../../../src/core/state/leases/sorted-set.ts';

it.each([1, 2, 3])('yields what a sorted array has while it grows and empties (seed %i)', (seed) => {
  const noise = new Noise(seed);
  const set = new SortedSet<number>();
  const model = new Set<number>();
  const compare = (): void => {
    const start = noise.below(4100);
    expect([...set.from(start)]).toEqual([...model].filter((item) => item >= start).sort((a, b) => a - b));
  };
  for (let count = 0; count < 6000; count += 1) {
    const item = noise.below(4000);
    if (model.delete(item)) set.delete(item);
    else {
      model.add(item);
      set.add(item);
    }
    if (count % 500 === 0) compare();
  }
  for (const item of model) {
    model.delete(item);
    set.delete(item);
    if (model.size % 300 === 0) compare();
  }
});
