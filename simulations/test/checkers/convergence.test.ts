import type { Call } from '@kvorum/linearizability';
import { describe, expect, it } from 'vitest';
import type { Final } from '../../src/checkers/index.ts';
import { convergenceComplaints } from '../../src/checkers/index.ts';

const put = (value: string, version: number, at: number): Call => {
  return { kind: 'put', client: 1, key: 'k', invokedAt: at, returnedAt: at + 1, value, result: { version } };
};
const get = (value: string, version: number, at: number): Call => {
  return { kind: 'get', client: 2, key: 'k', invokedAt: at, returnedAt: at + 1, result: { value, version } };
};
const finals = (...members: readonly [version: number, value: string | undefined][]): Final[] => {
  return [{ key: 'k', members: members.map(([version, value], i) => ({ name: `n${i + 1}`, version, value })) }];
};

describe('eventually consistent replicas', () => {
  it('may serve stale reads if they converge in the end', () => {
    const calls = [put('a', 1, 0), put('b', 2, 2), get('b', 2, 4), get('a', 1, 6)];
    expect(convergenceComplaints(calls, finals([2, 'b'], [2, 'b']))).toEqual([]);
    const [older] = finals([1, 'a'], [1, 'a']);
    expect(convergenceComplaints(calls, [{ ...(older as Final), isMemberLost: true }])).toEqual([]);
  });

  it.each([
    ['differ at the end', [put('a', 1, 0)], finals([1, 'a'], [0, undefined]), /n1 has version 1 of k, n2 version 0/],
    ['have what is not the last write', [put('a', 1, 0), put('b', 2, 2)], finals([1, 'a'], [1, 'a']), /version 2 of k/],
    ['tell what nobody wrote', [put('a', 1, 0), get('c', 3, 2)], finals([1, 'a']), /found c, which nobody had written/],
    ['tell what is written later', [get('a', 1, 0), put('a', 1, 5)], finals([1, 'a']), /found a, which nobody/],
  ])('are reported if they %s', (_, calls, final, complaint) => {
    expect(convergenceComplaints(calls, final).join('\n')).toMatch(complaint);
  });
});
