/** The texts here are those of released servers and clients. Add to them, but never change one. */
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { DISK_REFUSAL, hasPhrase, QUOTA_REFUSAL, readPhrase, reasonRules } from '../src/errors/error-texts.ts';
import { KvorumError } from '../src/errors/errors.ts';
import { failureText } from '../src/key-value/failure.ts';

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
    'the string would have 2000000 bytes, the limit is 1048576; spread it over several keys',
  ],
  'request-size': [
    'the transaction has 9000000 bytes, the limit is 2097152',
    'there are 1001 operations in the transaction, the limit is 1000',
    'there are 5000 keys in the reservation, the limit is 1000',
    'the 9 commands have 9000000 bytes, the limit of several is 2097152',
    'the 9 commands have 9000000 bytes; the limit for a batch is 2097152',
    'the transaction exceeds 64 partitions; give its keys a tag',
  ],
  'result-size': [
    'the transaction returns more than 2097152 bytes of values',
    'the values have more than 16 MiB; read fewer keys at once',
  ],
  'table-full': [
    'the token table is full with 1000 tokens; revoke expired or unused ones',
    'the token table cannot hold 2000 tokens of 9000 bytes; revoke unused tokens of this cluster',
    'there are 65 quotas with this change, the limit is 64',
    'there are 65 prefixes without history, the limit is 64',
  ],
  leases: ['a partition has at most 100000 leases and lock claims'],
  watches: ['the connection has reached its limit of 1000 watches; '],
};

it.each(reasonRules)('derives $reason from its released texts, and only with the code $code', ({ reason, code }) => {
  for (const text of released[reason]) {
    expect(new KvorumError(code, text).reason, text).toBe(reason);
    expect(new KvorumError('bad-request', text)).not.toHaveProperty('reason');
  }
});

it('writes the texts that released clients and the table read', () => {
  expect([QUOTA_REFUSAL, DISK_REFUSAL]).toEqual(['quota exceeded', 'not enough disk space']);
  expect(new KvorumError('too-large', failureText('too-large')).reason).toBe('result-size');
  expect(new KvorumError('limit-exceeded', failureText('limit-exceeded')).reason).toBe('leases');
});

it("keeps the reason when a user's text imitates another refusal", () => {
  const texts = fc.constantFrom('an unknown refusal', ...Object.values(released).flat());
  const property = fc.property(texts, texts, (text, key) => {
    const cause = new KvorumError('too-large', text);
    expect(new KvorumError('too-large', `${text}\n${key}`).reason).toBe(cause.reason);
    expect(new KvorumError('too-large', `${key}: ${text}`, { cause }).reason).toBe(cause.reason);
  });
  fc.assert(property, { seed: 1, numRuns: 500 });
});

it('does not take the reason of a cause with another code', () => {
  const cause = new KvorumError('too-large', QUOTA_REFUSAL);
  expect(new KvorumError('cancelled', 'cancelled', { cause }).reason).toBeUndefined();
});

it.each([
  ['over-read-budget', 'too many bytes of read replies are in flight; retry later'],
  ['over-read-share', "this client's reads exceed its share of the node's time; send fewer at once, or retry later"],
  ['open-snapshots', 'no snapshot was taken: n2 has reached its limit of 16 open snapshots; retry later'],
  ['open-snapshots', 'no snapshot was taken: n2 keeps too much memory for open snapshots; finish or close them'],
  ['too-many-redis-keys', 'the request touches more than 4000 keys, and wrote nothing; split it'],
  ['not-a-member', 'it is not a member of a cluster yet'],
] as const)('recognizes %s in "%s", but not in a quoted key', (phrase, text) => {
  expect(hasPhrase(text, phrase)).toBe(true);
  expect(hasPhrase(`the key "${text}" is reserved`, phrase)).toBe(false);
});

it('reads the earliest moment only from the refusal that states it', () => {
  const ending = 'the earliest moment is 2026-02-01T00:00:00.000Z';
  const refusal = `the history does not reach back to 2026-01-01T00:00:00.000Z; ${ending}`;
  expect(readPhrase(refusal, 'earliest-moment')).toBe('2026-02-01T00:00:00.000Z');
  expect(readPhrase(`the token may not write ${ending}`, 'earliest-moment')).toBeUndefined();
});
