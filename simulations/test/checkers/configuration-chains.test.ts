import { describe, expect, it } from 'vitest';
import { ConfigurationChains } from '../../src/checkers/index.ts';

const first = { number: 0, members: [1, 2, 3], startIndex: 0 };
const second = { number: 1, members: [2, 3, 4], startIndex: 10 };

/** Group 1 has moved from n1 to n4. */
function afterMove(): ConfigurationChains {
  const chains = new ConfigurationChains();
  chains.voter(1, 1, first);
  chains.decided(1, 0, 10);
  chains.voter(1, 4, second);
  chains.decided(1, 1, 15);
  chains.deleted(1, 1, 0);
  return chains;
}

describe('the chain of configurations', () => {
  it('accepts a lagging member, another order of members, a node that joins again, and other groups', () => {
    const chains = afterMove();
    chains.voter(1, 2, first);
    chains.voter(1, 3, { ...second, members: [4, 3, 2] });
    chains.voter(1, 1, { number: 2, members: [1, 3, 4], startIndex: 16 });
    chains.voter(2, 1, first);
    chains.decided(2, 0, 50);
    expect(chains.complaints).toEqual([]);
  });

  it.each([
    [2, { ...second, members: [2, 3, 5] }, '1 has both n2, n3, n4 and n2, n3, n5'],
    [2, { ...second, startIndex: 11 }, '1 starts at both 10 and 11'],
    [5, second, '1 has the voter n5, which is no member'],
    [1, first, '0 has the voter n1, which has deleted its replica'],
    [2, { ...second, number: 2, startIndex: 14 }, '1 decided from 10 to 15, but configuration 2 starts at 14'],
  ])('rejects n%i as a voter of %j', (node, configuration, complaint) => {
    const chains = afterMove();
    chains.voter(1, node, configuration);
    expect(chains.complaints).toEqual([`group 1: configuration ${complaint}`]);
  });

  it('rejects a decision behind the stop-sign', () => {
    const chains = afterMove();
    chains.decided(1, 0, 11);
    expect(chains.complaints).toEqual([
      'group 1: configuration 0 decided from 0 to 11, but configuration 1 starts at 10',
    ]);
  });
});
