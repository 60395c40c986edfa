/** The checker of consumer groups, on short histories. */
import { expect, it } from 'vitest';
import type { FinalState, GroupHistory } from './support/group-history.ts';
import { checkGroupHistory } from './support/group-history.ts';

/** Checks sequential calls on a stream with the entry `e`. A final `?` marks an unknown outcome, and `!` a refusal. */
function check(calls: string, final: Partial<FinalState> = {}): string[] {
  const history: GroupHistory = { added: ['e'], reads: [], listings: [], acks: [] };
  for (const [at, call] of calls.split(', ').entries()) {
    const outcome = call.endsWith('?') ? 'unknown' : call.endsWith('!') ? 'not-applied' : 'committed';
    const timing = { outcome, invokedAt: 2 * at, returnedAt: outcome === 'unknown' ? Infinity : 2 * at + 1 } as const;
    const [verb, subject, ...reply] = call.replace(/[?!]$/, '').split(' ');
    if (verb === 'read') history.reads.push({ ...timing, consumer: subject, count: 1, ids: reply });
    else if (verb === 'list') history.listings.push({ ...timing, consumer: subject, ids: reply });
    else history.acks.push({ ...timing, id: subject, wasPending: reply[0] === '1' });
  }
  return checkGroupHistory(history, { stream: ['e'], pending: [], ...final });
}

it.each([
  'read a e, read b, list a e, list b, ack e 1, list a',
  'read a?, list a, list a e, ack e 1',
  'read a?, read b e, ack e 1',
  'read a e, ack e?, list a e, ack e 0',
  'read a e, ack e?, list a',
])('accepts the history "%s"', (calls) => {
  expect(check(calls)).toEqual([]);
});

it.each([
  ['read a e, read b e, ack e 1', 'e was delivered twice'],
  ['read a?, list a e, read b e, ack e 1', 'e went to two consumers'],
  ['read a!, list a e, ack e 1', 'e was pending without a delivery'],
  ['read a e, list a, ack e 1', 'the delivery of e was lost'],
  ['read a e, ack e!, ack e 0', 'the delivery of e was lost'],
  ['read a e, ack e 1, list a e', 'the XACK of e was lost'],
  ['read a e, ack e 1, ack e 1', 'the XACK of e was lost'],
  ['read a', 'e was never acknowledged'],
])('rejects the history "%s", because %s', (calls, violation) => {
  expect(check(calls)).toEqual([violation]);
});

it('rejects a final state that lacks an entry or has a pending one', () => {
  expect(check('read a e, ack e 1', { stream: [] })).toEqual(['the stream lacks e']);
  expect(check('read a e, ack e?', { pending: ['e'] })).toEqual(['e is still pending']);
});
