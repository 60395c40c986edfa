import { hasLeader, protocolNames } from '@kvorum/common';
import { expect, it } from 'vitest';
import { protocols } from '../../../src/core/index.ts';

it.each([...protocols])('clients know whether %s has a leader', (name, { traits }) => {
  expect(hasLeader(name)).toBe(traits.leader !== 'none');
});

it('every selectable protocol name has an implementation', () => {
  expect(protocolNames.filter((name) => !protocols.has(name))).toEqual([]);
});

it('a protocol supports scans if and only if it has a log', () => {
  for (const [, { traits }] of protocols) expect(traits.operations.has('scan')).toBe(traits.order === 'log');
});
