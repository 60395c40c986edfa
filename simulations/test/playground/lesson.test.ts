/** One lesson in the playground's engine. timeline.release.test.ts has the others, and random plans. */
import { expect, it } from 'vitest';
import { lessons } from '../../src/playground/lessons.ts';
import { Timeline } from '../../src/playground/timeline.ts';

it('lesson 6a shows a violation once its stale read returns, with only the operations that prove it', () => {
  const timeline = new Timeline(lessons.find(({ id }) => id === '6a').run.plan);
  expect(timeline.frameAt(1299, 'x').verdict.type).toBe('linearizable');
  const { type, proof } = timeline.frameAt(1301, 'x').verdict;
  expect([type, ...proof.map(({ request, result }) => `${request}: ${result}`)]).toEqual([
    'violation',
    'put x = 1: OK',
    'put x = 2: OK',
    'get x (eventual): 1',
  ]);
});
