/** Custom protocols as a node hosts them. */
import { expect, it } from 'vitest';
import { seatOf } from '@kvorum/test-support/core/values';
import { adapt } from '../../../src/core/lab/adapter.ts';
import { protocols } from '../../../src/core/lab/protocols.ts';

it('keeps the state of a built-in replica that a custom protocol wraps', () => {
  const builtIn = protocols.get('sequence-paxos');
  const { applied, log } = builtIn.open(seatOf(1));
  const wrapping = { ...builtIn, open: () => ({ applied, log }) };
  expect(adapt(wrapping).open(seatOf(1)).applied).toBe(applied);
});
