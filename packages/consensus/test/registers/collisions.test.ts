/** What an acceptor tells of a collision, and when. */
import { encodeUtf8 } from '@kvorum/common';
import { expect, it } from 'vitest';
import type { PaxosRegisterTypes, RegisterEffects } from '../../src/index.ts';
import { defaultProtocolLimits, PaxosRegisters } from '../../src/index.ts';

const key = encodeUtf8('key');
const options = {
  self: 3,
  members: [1, 2, 3],
  incarnation: 1,
  limits: { ...defaultProtocolLimits, forwardRoundsMax: 5 },
  recovered: undefined,
};

/** Member 1 or 2 wants the first state of the register to be its own. */
function accept(from: number): PaxosRegisterTypes['message'] {
  const state = { version: 1, value: encodeUtf8(`of ${from}`), changes: [1024 + from] };
  return { type: 'accept', phase: from, key, round: { ballot: 0, step: 1 }, state };
}

const votesIn = (messages: RegisterEffects<PaxosRegisterTypes>['send']): number[] =>
  messages.filter(({ message }) => message.type === 'voted').map(({ to }) => to);

it('after a collision, an acceptor sends its vote only once the vote is on disk', () => {
  const acceptor = new PaxosRegisters(options, 'anyone', 'uncoordinated');
  const first = acceptor.step([{ type: 'message', from: 1, message: accept(1) }]);
  const second = acceptor.step([{ type: 'message', from: 2, message: accept(2) }]);
  expect(first.persist?.cells).toHaveLength(1);
  expect(votesIn(second.send)).toEqual([]);
  expect(votesIn(second.sendAfterPersist)).toEqual([1, 2]);
});

it('with coordinated recovery, an acceptor sends its vote only to the coordinator', () => {
  const acceptor = new PaxosRegisters(options, 'anyone', 'coordinated');
  const inputs = [1, 2].map((from) => ({ type: 'message', from, message: accept(from) }) as const);
  const effects = acceptor.step(inputs);
  expect(votesIn([...effects.send, ...effects.sendAfterPersist])).toEqual([1]);
});

it('an acceptor sends its vote once, however many conflicting accepts arrive', () => {
  const acceptor = new PaxosRegisters(options, 'anyone', 'uncoordinated');
  const inputs = [1, 2, 2, 2].map((from) => ({ type: 'message', from, message: accept(from) }) as const);
  const effects = acceptor.step(inputs);
  expect(votesIn([...effects.send, ...effects.sendAfterPersist])).toEqual([1, 2]);
});
