/** The texts here are those of released servers and clients. Add to them, but never change one. */
import { expect, it } from 'vitest';
import { DISK_REFUSAL, hasPhrase, QUOTA_REFUSAL, readPhrase } from '../src/errors/error-texts.ts';

it('writes the texts that released clients read', () => {
  expect([QUOTA_REFUSAL, DISK_REFUSAL]).toEqual(['quota exceeded', 'not enough disk space']);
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
