import { describe, expect, it } from 'vitest';
import { sampleLines } from './sample-reporter.ts';
import { sampleOf, sampleSize } from './sample.ts';

const all = [1, 2, 3, 4, 5, 6, 7];

describe('a sample', () => {
  it('takes every nth item, by its size', () => {
    const strides = { quick: 4, change: 2 };
    expect(sampleOf('seeds', all, strides, 'quick').chosen).toEqual([1, 5]);
    expect(sampleOf('seeds', all, strides, 'change').chosen).toEqual([1, 3, 5, 7]);
    expect(sampleOf('seeds', all, strides, 'all').chosen).toEqual(all);
  });

  it('is everything without a stride for its size', () => {
    expect(sampleOf('seeds', all, { quick: 4 }, 'change').chosen).toEqual(all);
  });

  it('has the size that SAMPLE names', () => {
    expect(['quick', 'change', 'all', ''].map((name) => sampleSize(name))).toEqual(['quick', 'change', 'all', 'all']);
    for (const wrong of ['quick-17', '17', 'most']) expect(() => sampleSize(wrong)).toThrow(`not "${wrong}"`);
  });

  it('is reported once, unless it is everything', () => {
    const seeds = sampleOf('seeds', all, { quick: 4 }, 'quick').meta.sample;
    const points = sampleOf('crash points', all, {}, 'quick').meta.sample;
    expect(sampleLines([seeds, undefined, seeds, points], 3)).toEqual([
      'Sampled: 2 of 7 seeds. SAMPLE=all npm test runs all.',
      'Left to CI: 3 slow test files. SAMPLE=change npm test runs them.',
    ]);
    expect(sampleLines([undefined, points], 0)).toEqual([]);
  });
});
