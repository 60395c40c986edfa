import { Noise } from '@kvorum/testing';
import { expect, it } from 'vitest';
import { DeadlineQueue } from '../../../src/core/state/expiry/deadline-queue.ts';

it.each([1, 2, 3])('lists its deadlines in the order in which they fire, and keeps them (seed %i)', (seed) => {
  const noise = new Noise(seed);
  const queue = new DeadlineQueue<number>();
  const model = new Map<number, number>();
  for (let step = 0; step < 300; step += 1) {
    const expected = [...model].sort(([a, aMs], [b, bMs]) => aMs - bMs || a - b);
    expect([...queue.inOrder()].map(({ id, atMs }) => [id, atMs]).join(' ')).toBe(expected.join(' '));
    // Few distinct times, so that many deadlines tie.
    const [id, atMs] = [noise.below(60), noise.below(20)];
    if (noise.below(3) === 0) for (const each of [queue, model]) each.delete(id);
    else for (const each of [queue, model]) each.set(id, atMs);
  }
});
