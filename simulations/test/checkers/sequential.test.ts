import type { Call } from '@kvorum/linearizability';
import { expect, it } from 'vitest';
import { sequentialComplaints } from '../../src/checkers/index.ts';
import { RandomStream } from '../../src/world/random-stream.ts';

const put = (client: number, key: string, version: number): Call => {
  const value = `${key}${version}`;
  return { kind: 'put', client, key, invokedAt: 0, returnedAt: 1, value, result: { version } };
};
const get = (client: number, key: string, version: number): Call => {
  const value = version === 0 ? undefined : `${key}${version}`;
  return { kind: 'get', client, key, invokedAt: 0, returnedAt: 1, result: { value, version: version || undefined } };
};
const complaints = (calls: readonly Call[]): string =>
  sequentialComplaints(calls, ({ client }) => `client ${client}`).join('\n');

it.each([
  ['an old value, whatever the time', [put(1, 'x', 1), put(1, 'x', 2), get(2, 'x', 1), get(2, 'x', 2)]],
  ['one of two writes first', [put(1, 'x', 1), get(1, 'y', 0), put(2, 'y', 1), get(2, 'x', 1)]],
])('there is an order in which a client sees %s', (_, calls) => {
  expect(complaints(calls)).toBe('');
});

it.each([
  ['neither of two writes, each its own', [put(1, 'x', 1), get(1, 'y', 0), put(2, 'y', 1), get(2, 'x', 0)]],
  ['a later write and not an earlier one', [put(1, 'x', 1), put(1, 'y', 1), get(2, 'y', 1), get(2, 'x', 0)]],
  ['the new value, then the old one', [put(1, 'x', 1), put(1, 'x', 2), get(2, 'x', 2), get(2, 'x', 1)]],
  ['not what it wrote', [put(1, 'x', 1), get(1, 'x', 0)]],
])('there is no order in which clients see %s', (_, calls) => {
  expect(complaints(calls)).toContain('not sequentially consistent');
});

it('a read of a value that was never written is rejected', () => {
  expect(complaints([put(1, 'x', 1), get(2, 'x', 2)])).toContain('nobody wrote what was seen');
});

it('a write of unknown outcome is ordered like any other once a read has seen it', () => {
  const unknown: Call = { ...put(3, 'x', 1), result: 'unknown' };
  expect(complaints([unknown, get(2, 'x', 1)])).toBe('');
  expect(complaints([unknown, get(2, 'x', 1), get(2, 'x', 0)])).toContain('not sequentially consistent');
});

it('judges small histories as the search through all orders does', () => {
  const verdicts = { ordered: 0, unordered: 0 };
  for (let seed = 1; seed <= 1000; seed += 1) {
    const calls = randomCalls(new RandomStream(seed, 'calls'));
    const isOrdered = hasOrder([1, 2, 3].map((client) => calls.filter((call) => call.client === client)));
    expect(complaints(calls) === '', `seed ${seed}`).toBe(isOrdered);
    verdicts[isOrdered ? 'ordered' : 'unordered'] += 1;
  }
  expect(Math.min(verdicts.ordered, verdicts.unordered)).toBeGreaterThan(50);
});

/** Three clients, two keys; every version that is seen is written. */
function randomCalls(random: RandomStream): Call[] {
  const writes = ['x', 'y'].flatMap((key) => [1, 2].map((version) => put(random.int(1, 3), key, version)));
  const reads = Array.from({ length: 4 }, () => get(random.int(1, 3), random.pick(['x', 'y']), random.int(0, 2)));
  return random.shuffle([...writes, ...reads]);
}

function hasOrder(clients: readonly (readonly Call[])[], versions: Readonly<Record<string, number>> = {}): boolean {
  if (clients.every((calls) => calls.length === 0)) return true;
  return clients.some((calls, client) => {
    const [next, ...rest] = calls;
    if (next === undefined || typeof next.result !== 'object') return false;
    const current = versions[next.key] ?? 0;
    const version = next.result.version ?? 0;
    if (next.kind === 'put' ? version < current : version !== current) return false;
    return hasOrder(clients.with(client, rest), { ...versions, [next.key]: version });
  });
}
