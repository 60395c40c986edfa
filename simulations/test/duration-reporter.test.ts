import { expect, it } from 'vitest';
import { durationLines } from './duration-reporter.ts';

it('reports the wall time of each project, and the files over their budget with the slowest first', () => {
  const times = [
    { project: 'core', file: 'a', startMs: 0, endMs: 10_000 },
    { project: 'core', file: 'b', startMs: 1000, endMs: 12_000 },
    { project: 'processes', file: 'c', startMs: 12_000, endMs: 27_000 },
    { project: 'processes', file: 'd', startMs: 12_000, endMs: 42_000 },
  ];
  expect(durationLines(times, (project) => (project === 'core' ? 10 : 20))).toEqual([
    'Projects: core 12 s, processes 30 s',
    'Over its budget of 20 s: d, 30 s',
    'Over its budget of 10 s: b, 11 s',
  ]);
});
