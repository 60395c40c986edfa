import { readFileSync } from 'node:fs';
import { encodeUtf8 } from '@kvorum/common';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { formatCursor, parseCursor } from '../../src/coordination/watch/cursor-text.ts';
import type { Cursor } from '../../src/core/index.ts';

const KEYS = { type: 'prefix', bytes: encodeUtf8('config/') } as const;
const STORED = readFileSync(new URL('../../../../fixtures/watch-cursor-1.txt', import.meta.url), 'utf8').trim();
const CURSOR: Cursor = {
  clusterId: '0123456789abcdef',
  isLoading: true,
  groups: [
    { group: 1, revision: 2 ** 40, skip: 2, load: { base: 7, until: 300, next: encodeUtf8('config/m') } },
    { group: 2, revision: 0, skip: 0, load: { base: 0, until: 0, next: undefined } },
    { group: 3, revision: undefined, skip: 0, load: undefined },
  ],
};
const BAD_CURSOR = expect.objectContaining({ code: 'bad-cursor', outcome: 'not-applied' }) as Error;

describe('the text of a cursor', () => {
  it('parses and formats as the fixture of format 1', () => {
    expect(parseCursor(STORED, KEYS)).toEqual(CURSOR);
    expect(formatCursor(CURSOR, KEYS)).toBe(STORED);
  });

  it('is accepted with a byte order mark and trailing whitespace', () => {
    expect(parseCursor(`\uFEFF${STORED} \r\n`, KEYS)).toEqual(CURSOR);
  });

  it('is refused after any change of a character, and when cut short', () => {
    for (let at = 0; at < STORED.length; at += 1) {
      const changed = STORED.slice(0, at) + (STORED[at] === 'B' ? 'C' : 'B') + STORED.slice(at + 1);
      expect(() => parseCursor(changed, KEYS)).toThrow(BAD_CURSOR);
      expect(() => parseCursor(STORED.slice(0, at), KEYS)).toThrow(BAD_CURSOR);
    }
  });

  it('is refused for another key or prefix', () => {
    expect(() => parseCursor(STORED, { ...KEYS, type: 'key' })).toThrow(/another key or prefix/);
    expect(() => parseCursor(STORED, { type: 'prefix', bytes: encodeUtf8('config') })).toThrow(BAD_CURSOR);
  });

  it('is refused as bad-cursor if it is an arbitrary value', () => {
    const values = fc.oneof(fc.anything(), fc.base64String());
    fc.assert(
      fc.property(values, (value) => {
        expect(() => parseCursor(value, KEYS)).toThrow(BAD_CURSOR);
      }),
      { seed: 1 },
    );
  });
});
