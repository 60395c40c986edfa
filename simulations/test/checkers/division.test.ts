import { describe, expect, it } from 'vitest';
import { agreementComplaints, divisionComplaints, ownerOf, rangeComplaints } from '../../src/checkers/index.ts';

const partitioning = { routing: 'tag', counts: [1, 2] } as const;
const [stays, moves] = [1, 2].map((group) => [...'abcdefgh'].find((key) => ownerOf(partitioning, key) === group)!);
const stateOf = (records: Record<string, string>) => new Map(Object.entries(records));

const indexRecord = (head: string) => `l\x16${'\0'.repeat(7)}${head}\0\x01${moves}holder`;
const indexed = { [indexRecord('m')]: 'mark', [indexRecord('s1234567')]: 'sequence' };

const parent = { [`k${stays}`]: 'one', l: 'restore', m: 'position', s1: 'session' };
const child = { [`k${moves}`]: 'two', ...indexed, l: 'restore', m: 'position' };
const complaintsOf = (...heirs: Record<string, string>[]) =>
  divisionComplaints(
    partitioning,
    1,
    stateOf({ ...parent, ...child }),
    new Map(heirs.map((records, at) => [at + 1, stateOf(records)])),
  );

describe('the checker of a cut', () => {
  it('accepts keys by their hash, sessions at the parent, and the position everywhere', () => {
    expect(complaintsOf(parent, child)).toEqual([]);
  });

  it.each([
    ['has a wrong record', { ...child, m: 'another position' }],
    ['has the surplus record', { ...child, s1: 'session' }],
  ])('finds a child that %s', (fault, records) => {
    expect(complaintsOf(parent, records)).toEqual([expect.stringContaining(`heir 2 of group 1 ${fault}`)]);
  });

  it.each(Object.keys(child))('finds a child that lacks the record %j', (name) => {
    const rest = Object.fromEntries(Object.entries(child).filter(([each]) => each !== name));
    expect(complaintsOf(parent, rest)).toEqual([expect.stringContaining('heir 2 of group 1 lacks the record')]);
    expect(agreementComplaints(partitioning, 1, stateOf(child), stateOf(rest))).toHaveLength(1);
  });

  it("finds a key outside its group's range", () => {
    expect(rangeComplaints(partitioning, 2, stateOf(child))).toEqual([]);
    expect(rangeComplaints(partitioning, 1, stateOf(child))).toHaveLength(1);
  });
});
