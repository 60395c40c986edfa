import { expect, it, vi } from 'vitest';
import { seatOf } from '@kvorum/test-support/core/values';
import { warnUnlessLinearizable } from '../../../src/core/lab/consistency-warning.ts';
import { protocols } from '../../../src/core/lab/protocols.ts';

const weak = ['broadcast-local-reads', 'last-writer-wins'];
const warningOf = (protocol: string): unknown[] => [
  expect.stringContaining(`protocol ${protocol} is not linearizable`),
  { event: 'protocol.not-linearizable', protocol },
];

it.each([...protocols.keys()])('warns of --protocol %s only if it is not linearizable', (name) => {
  const warn = vi.fn();
  warnUnlessLinearizable(protocols, name, { warn });
  expect(warn.mock.calls).toEqual(weak.includes(name) ? [warningOf(name)] : []);
});

it('warns once when replicas of a weak protocol open without the flag', () => {
  const warn = vi.fn();
  const table = warnUnlessLinearizable(protocols, undefined, { warn });
  expect([...table.keys()]).toEqual([...protocols.keys()]);
  table.get('sequence-paxos')?.open(seatOf(1));
  expect(warn).not.toHaveBeenCalled();
  table.get('last-writer-wins')?.open(seatOf(1));
  table.get('last-writer-wins')?.open(seatOf(1));
  expect(warn.mock.calls).toEqual([warningOf('last-writer-wins')]);
});
