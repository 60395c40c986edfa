import { expect, it } from 'vitest';
import { hostComplaints } from '../../src/checkers/hosts.ts';

const nodes = [...'aabbcd'].map((host, port) => ({ id: port + 1, address: { host, port }, instance: `i${port}` }));
const placed = (members: number[]) => ({ nodes, groups: [{ id: 0, members, protocol: 'sequence-paxos' }] });

it.each([
  [[1, 3, 5], [2, 3, 6], []],
  [[1, 2, 3], [1, 2, 3], ['placement: group 0 has no quorum without a']],
  [[1, 2, 3, 5, 6], [1, 2, 3, 4, 5], ['placement: group 0 went from 4 hosts to 3']],
])('the host check of a move from %j to %j reports %j', (before, after, complaints) => {
  expect(hostComplaints(placed(before), placed(after))).toEqual(complaints);
});
