/** Seeded runs with every kind of action, including those that can have no effect. */
import { protocolNames } from '@kvorum/common';
import type { Action, SharedRun } from '../../simulations/src/playground/plan.ts';
import { KEYS, LEVELS, START_MS } from '../../simulations/src/playground/plan.ts';
import { RandomStream } from '../../simulations/src/world/random-stream.ts';

export function randomRun(seed: number, count = 40): SharedRun {
  const random = new RandomStream(seed, 'playground');
  const nodes = random.int(3, 7);
  const node = () => random.int(1, nodes + 1);
  let atMs = START_MS;
  const actions = Array.from({ length: count }, (_, index) => {
    const request = { via: random.int(0, nodes), key: random.pick(KEYS) };
    const value = `${random.pick(['', 'ö', '<b>', '"', '🗳'])}${index}`;
    const action = random.pick<Action>([
      { type: 'put', ...request, value },
      { type: 'put', ...request, value },
      { type: 'get', ...request, level: 'linearizable' },
      { type: 'get', ...request, level: random.pick(LEVELS) },
      { type: 'cas', ...request, expected: random.pick(['', `${index - 1}`]), value },
      {
        type: random.pick(['kill', 'restart', 'restart', 'pause', 'resume', 'isolate', 'replace'] as const),
        node: node(),
      },
      { type: random.pick(['cut', 'cut-one-way', 'repair'] as const), node: node(), other: node() },
      random.pick<Action>([
        { type: 'heal' },
        { type: 'add' },
        { type: 'delay', node: node(), other: node(), ms: random.int(0, 1000) },
      ]),
    ]);
    return { atMs: (atMs += random.pick([0, 5, 50, 200])), ...action };
  });
  const protocol = seed % 2 === 0 ? 'sequence-paxos' : protocolNames[(seed >> 1) % protocolNames.length];
  return { plan: { protocol, nodes, partitions: random.pick([1, 1, 4]), seed, actions }, beside: undefined, atMs };
}
