import { describe, expect, it } from 'vitest';
import { placementComplaints } from '../../src/checkers/index.ts';

/** `zones` has a letter for each node, and each of `groups` a digit for each member. */
function complaintsOf(zones: string, groups: string, replication: number): string[] {
  const nodes = [...zones].map((zone, place) => ({
    id: place + 1,
    address: { host: 'n', port: place },
    instance: '',
    zone,
  }));
  const layout = {
    nodes,
    groups: groups.split(' ').map((members, id) => ({ id, members: [...members].map(Number), protocol: '' })),
  };
  return placementComplaints(layout, replication);
}

describe('the placement check', () => {
  it('accepts an even layout, and a small zone whose node holds more', () => {
    expect(complaintsOf('aaaa', '123 234 341', 3)).toEqual([]);
    expect(complaintsOf('aaab', '14 24 34', 2)).toEqual([]);
  });

  it.each([
    ['aaa', '123 23', 3, 'group 1 has the members 2, 3, not 3 nodes'],
    ['aaa', '124', 3, 'group 0 has the members 1, 2, 4, not 3 nodes'],
    ['aabb', '12 31', 2, 'group 0 spans only 1 zones'],
    ['aaaa', '412 123 231', 3, 'the nodes of a have 2, 2, 2, 0 replicas'],
    ['aaa', '213 123 132', 3, 'the nodes of a have 2, 0, 0 leaders'],
  ])('rejects the zones %s with the groups %s', (zones, groups, replication, complaint) => {
    expect(complaintsOf(zones, groups, replication)).toEqual([`placement: ${complaint}`]);
  });
});
