import { describe, expect, it } from 'vitest';
import { verdictOf } from '../../../benchmarks/soak/verdict.js';

const LEVEL = [100, 100, 100];

/** A level run, except for what `changesAt` returns for a minute, counted from 1. */
function runOf(length, changesAt = () => ({})) {
  const level = { heapMib: LEVEL, rssMib: LEVEL, descriptors: LEVEL, files: LEVEL, cpuMs: LEVEL, failures: {} };
  return Array.from({ length }, (_, index) => ({ ...level, ...changesAt(index + 1) }));
}

describe('the verdict of the soak benchmark', () => {
  it.each([
    ['heapMib', 'Live heap MiB', 102],
    ['rssMib', 'RSS MiB', 102],
    ['descriptors', 'Descriptors', 115],
    ['files', 'Files', 130],
    ['cpuMs', 'CPU ms per visit', 110],
  ])('bounds the rise of %s on each server', (figure, title, bound) => {
    const endingAt = (value) => runOf(60, (minute) => (minute > 45 ? { [figure]: [50, value, 100] } : {}));
    expect(verdictOf(endingAt(bound - 0.1)).problems).toEqual([]);
    expect(verdictOf(endingAt(bound + 0.1)).problems).toEqual([`"${title}" still rises.`]);
  });

  it('allows a rise in the first half, and a single peak', () => {
    const run = runOf(60, (minute) => ({ heapMib: [minute === 60 ? 500 : Math.min(minute, 30)] }));
    expect(verdictOf(run).problems).toEqual([]);
  });

  it('counts the quarters from the end', () => {
    const { trends } = verdictOf(runOf(43, (minute) => ({ heapMib: [minute] })));
    expect(trends[0]).toMatchObject({ medians: [[8.5], [18.5], [28.5], [38.5]], isLevel: false });
  });

  it('fails a figure that was not measured', () => {
    expect(verdictOf(runOf(40, () => ({ cpuMs: [NaN] }))).problems).toHaveLength(1);
  });

  it('fails a run in which one visit failed', () => {
    const run = runOf(40, (minute) => (minute === 1 ? { failures: { timeout: 1 } } : {}));
    expect(verdictOf(run).problems).toEqual(['Some visits failed.']);
  });

  it.each([1, 4, 39])('fails a level run of %i minutes', (length) => {
    expect(verdictOf(runOf(length))).toEqual({ trends: [], problems: ['A verdict needs at least 40 minutes.'] });
  });
});
