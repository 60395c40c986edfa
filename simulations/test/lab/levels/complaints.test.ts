/** The check of a levels file can fail. Each history that breaks a level is paired with a similar one that does not. */
import { expect, it } from 'vitest';
import type { Final } from '../../../src/checkers/index.ts';
import type { LevelsCall } from '../../../src/lab/levels/complaints.ts';
import { levelComplaints } from '../../../src/lab/levels/complaints.ts';

/** A read's revision is the version that it saw. */
const call = (client: number, atMs: number, revision: number) => ({
  client,
  group: 1,
  revision,
  key: 'a',
  invokedAt: atMs * 1000,
  returnedAt: (atMs + 1) * 1000,
});
/** Version 1 has the value 10, and so on. */
const set = (client: number, atMs: number, version: number): LevelsCall => {
  return { ...call(client, atMs, version), kind: 'put', value: `${version * 10}`, result: { version } };
};
const get = (client: number, atMs: number, version: number): LevelsCall => {
  return { ...call(client, atMs, version), kind: 'get', result: { value: `${version * 10}`, version } };
};
const servers = (...versions: number[]): Final[] => [
  { key: 'a', members: versions.map((version, at) => ({ name: `server ${at}`, version, value: `${version * 10}` })) },
];
const writes = [set(0, 0, 1), set(1, 10, 2)];

it.each([
  ['linearizable', [get(2, 20, 1)], 'linearizab', [get(2, 20, 2)]],
  ['bounded:5', [get(2, 20, 1)], 'though version 2 was acknowledged at 11 ms', [get(2, 15, 1)]],
  // Both readers see both values, in opposite orders.
  [
    'sequential',
    [get(2, 20, 1), get(2, 30, 2), get(3, 20, 2), get(3, 30, 1)],
    'not sequentially consistent',
    [get(2, 20, 1), get(2, 30, 2), get(3, 30, 1), get(3, 40, 2)],
  ],
  ['session', [get(2, 20, 2), get(2, 30, 1)], 'though it had seen revision 2', [get(2, 20, 1), get(3, 30, 2)]],
  ['eventual', [get(2, 20, 3)], 'which nobody had written', [get(2, 20, 2), get(2, 30, 1)]],
])('%s: a history that breaks it is complained about', (level, broken, complaint, kept) => {
  expect(levelComplaints(level, [...writes, ...broken], servers(2, 2)).join()).toContain(complaint);
  expect(levelComplaints(level, [...writes, ...kept], servers(2, 2))).toEqual([]);
});

it('eventual: servers that diverge or lose the last write are reported', () => {
  expect(levelComplaints('eventual', writes, servers(2, 2, 1)).join()).toContain('members differ');
  expect(levelComplaints('eventual', writes, servers(1, 1)).join()).toContain(
    'members differ from what was written last',
  );
});

it('two writes of the same value are distinguished by their versions', () => {
  const same = writes.map((write) => ({ ...write, value: '5' }) as LevelsCall);
  const seen = [1, 2].map(
    (version) => ({ ...get(2, 20 * version, version), result: { value: '5', version } }) as LevelsCall,
  );
  const finals = [{ key: 'a', members: [{ name: 'server 0', version: 2, value: '5' }] }];
  expect(levelComplaints('session', [...same, ...seen], finals)).toEqual([]);
});
