import { expect, it } from 'vitest';
import { clockSkewText, foreseenFaults } from '../../src/cluster/status/node-warnings.ts';
import { parseNodeStatus } from '../../src/cluster/status/node-status.ts';

const answersOf = (...statuses: object[]) =>
  statuses.map((fields, place) => ({ id: place + 1, status: parseNodeStatus(JSON.stringify({ node: 1, ...fields })) }));

function skewOf(...clocksMs: number[]): string | undefined {
  const statuses = clocksMs.map((ownMs, self) => ({
    nodes: clocksMs.map((ms, other) => ({ id: other + 1, clockOffsetMs: other === self ? undefined : ms - ownMs })),
  }));
  return clockSkewText(answersOf(...statuses))?.split(';')[0];
}

it('names the clocks that disagree with most others', () => {
  expect([skewOf(0), skewOf(0, 900, 0)]).toEqual([undefined, undefined]);
  expect(skewOf(0, -5000, 0)).toBe('the clock of n2 is 5.0 s behind other nodes');
  expect(skewOf(0, 0, 0, 2000, 2000)).toMatch(/^the clock of n4 is 2.0 s ahead of other nodes, the clock of n5 /);
  expect(skewOf(0, 0, 2000, 2000)).toBe('the clocks of 4 nodes disagree');
});

it('merges equal warnings, and ignores older releases and malformed fields', () => {
  const answers = answersOf({ warnings: ['a', 7] }, {}, { warnings: ['a', 'b'] }, { warnings: 'c', nodes: [null] });
  expect([foreseenFaults(answers), clockSkewText(answers)]).toEqual([['n1, n3: a', 'n3: b'], undefined]);
});
