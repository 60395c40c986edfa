/** The reason of an error travels beside its message. Only a refusal from a node of release 0.8 is read for it. */
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { decodeReplies, encodeReplies } from '../src/client-protocol/reply-codec.ts';
import { errorCodes, KvorumError } from '../src/errors/errors.ts';
import type { Problem } from '../src/errors/problem.ts';
import { errorOf, overLimit } from '../src/errors/problem.ts';
import type { ErrorReason } from '../src/errors/reasons.ts';
import { errorReasons, reasonCodes } from '../src/errors/reasons.ts';
import type { Command } from '../src/key-value/commands.ts';
import { problemOfFailure } from '../src/key-value/failure.ts';
import { lockLabelProblem } from '../src/key-value/locks.ts';
import { operationProblem } from '../src/key-value/operations.ts';
import { changedQuotas } from '../src/key-value/quota-rules.ts';
import { defaultLimits, QUOTAS_MAX } from '../src/settings/limits.ts';

/** The texts of released nodes. Add to them, but never change one. */
const released = {
  quota: ['quota exceeded: the prefix "logs/"'],
  disk: ['not enough disk space: '],
  'key-size': [
    'the key has 2000 bytes, the limit is 1024',
    'the end of the range has 2000 bytes, the limit is 1025',
    "the lock's name has 2000 bytes, the limit is 1024",
    'the prefix has 2000 bytes, the limit is 256',
    'the prefix of a quota has 2000 bytes, the limit is 256',
  ],
  'value-size': [
    'the value has 2000000 bytes, the limit is 1048576',
    "the lock's value has 2000 bytes, the limit is 1024",
    "the lock's label has 2000 bytes, the limit is 256",
  ],
  'request-size': [
    'the transaction has 9000000 bytes, the limit is 2097152',
    'there are 1001 operations in the transaction, the limit is 1000',
    'there are 5000 keys in the reservation, the limit is 1000',
    'the 9 commands have 9000000 bytes, the limit of several is 2097152',
    'the 9 commands have 9000000 bytes; the limit for a batch is 2097152',
    'the transaction exceeds 64 partitions; give its keys a tag',
  ],
  'table-full': [
    'the token table is full with 1000 tokens; revoke expired or unused ones',
    'the token table cannot hold 2000 tokens of 9000 bytes; revoke unused tokens of this cluster',
    'there are 65 quotas with this change, the limit is 64',
    'there are 65 prefixes without history, the limit is 64',
  ],
  watches: ['the connection has reached its limit of 1000 watches; '],
};

const releasedTexts = Object.values(released).flat();

/** The frame of a refusal, whose last byte is the number of its reason. */
function frameOf(problem: Problem): Uint8Array {
  return encodeReplies([{ id: 1, body: { type: 'refused', ...problem, leader: 0, epoch: 0 } }]);
}

function received(frame: Uint8Array): Problem {
  return decodeReplies(frame)[0]?.body as Problem;
}

/** What arrives of a refusal that a node of release 0.8 has made. */
function fromOldNode({ code, message }: Problem): Problem {
  return received(frameOf({ code, message }));
}

const sentReasons = errorReasons.filter((reason) => reason !== 'large-redis-value');

it.each(sentReasons)('sends the reason %s, whatever the message says', (reason) => {
  for (const message of ['a new wording', ...releasedTexts])
    expect(errorOf(received(frameOf(overLimit(reason, message))))).toMatchObject({ reason, message });
});

it('keeps the numbers of the reasons', () => {
  const numbers = Object.fromEntries(sentReasons.map((reason) => [reason, frameOf(overLimit(reason, '')).at(-1)]));
  expect(numbers).toEqual({
    quota: 1,
    disk: 2,
    'key-size': 3,
    'value-size': 4,
    'request-size': 5,
    'result-size': 6,
    'table-full': 7,
    leases: 8,
    watches: 9,
  });
});

it('sends a reason in the layout that release 0.8 decodes', () => {
  const code = errorCodes.indexOf('too-large');
  // The id, the flag `more`, the kind, the code, the empty message, the leader and the epoch precede the reason.
  expect([...frameOf(overLimit('disk', ''))]).toEqual([1, 0, 3, code, 0, 0, 0, 2]);
});

it.each([8, 100])('leaves out the reason number %i, which is unknown for its code', (number) => {
  const frame = frameOf(overLimit('quota', 'quota exceeded'));
  frame[frame.length - 1] = number;
  expect(received(frame)).toEqual({
    type: 'refused',
    code: 'too-large',
    message: 'quota exceeded',
    leader: 0,
    epoch: 0,
  });
});

it.each(Object.entries(released))(
  'derives %s from the texts of an old node, and only with its code',
  (reason, texts) => {
    for (const message of texts) {
      expect(fromOldNode({ code: reasonCodes[reason as ErrorReason], message }).reason, message).toBe(reason);
      expect(fromOldNode({ code: 'bad-request', message })).not.toHaveProperty('reason');
    }
  },
);

it("keeps the reason when a user's text imitates another refusal", () => {
  const texts = fc.constantFrom('an unknown refusal', ...releasedTexts);
  const property = fc.property(texts, texts, (message, key) => {
    const cause = errorOf(fromOldNode({ code: 'too-large', message }));
    expect(fromOldNode({ code: 'too-large', message: `${message}\n${key}` }).reason).toBe(cause.reason);
    expect(new KvorumError('too-large', `${key}: ${message}`, { cause }).reason).toBe(cause.reason);
  });
  fc.assert(property, { seed: 1, numRuns: 500 });
});

const key = Uint8Array.of(1);
const long = new Uint8Array(defaultLimits.valueBytesMax + 1);
const problemOf = (command: Command) => operationProblem(command, defaultLimits);
const manyQuotas = Array.from({ length: QUOTAS_MAX + 1 }, (_, index) => ({ prefix: `${index}/`, keysMax: 1 }));

it.each([
  ['key-size', problemOf({ type: 'put', key: long, value: key })],
  ['value-size', problemOf({ type: 'put', key, value: long })],
  ['value-size', lockLabelProblem('l'.repeat(2000))],
  [
    'request-size',
    problemOf({ type: 'atomic', key, checks: Array(2000).fill({ type: 'exists', key }), operations: [] }),
  ],
  ['table-full', changedQuotas([], manyQuotas)],
])('states %s in a wording from which a client of release 0.8 derives it', (reason, problem) => {
  expect(problem).toMatchObject({ reason });
  expect(fromOldNode(problem as Problem).reason).toBe(reason);
});

it('gives a failed result, as logs and sessions store it, the reason of its code', () => {
  expect(problemOfFailure({ type: 'failed', code: 'too-large' }).reason).toBe('result-size');
  expect(problemOfFailure({ type: 'failed', code: 'limit-exceeded' }).reason).toBe('leases');
  expect(problemOfFailure({ type: 'failed', code: 'lock-lost' }).reason).toBeUndefined();
});

it('reads no reason from the message of an error', () => {
  expect(new KvorumError('too-large', 'quota exceeded')).not.toHaveProperty('reason');
});

it('does not take the reason of a cause with another code', () => {
  const cause = errorOf(overLimit('quota', 'full'));
  expect(new KvorumError('cancelled', 'cancelled', { cause }).reason).toBeUndefined();
});
