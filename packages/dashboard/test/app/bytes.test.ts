import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { fromHex, fromText, percentEncode, preview, toHex, toText } from '../../src/app/keys/bytes.ts';

const anyBytes = fc.oneof(
  fc.uint8Array().map((bytes) => Uint8Array.from(bytes)),
  fc.string({ unit: 'binary' }).map(fromText),
);

describe('bytes in the key browser', () => {
  it('survive the editor, as text or as hex', () => {
    fc.assert(
      fc.property(anyBytes, (bytes) => {
        const text = toText(bytes);
        expect(text === undefined ? fromHex(toHex(bytes)) : fromText(text)).toEqual(bytes);
      }),
      { seed: 1 },
    );
  });

  it('are hex if a text field would change them', () => {
    expect(toText(fromText('a\r\nb'))).toBeUndefined();
    expect(toText(fromText('\ufeffa\tb\n'))).toBe('\ufeffa\tb\n');
    expect([fromHex('abc'), fromHex('0x')]).toEqual([undefined, undefined]);
  });

  it('are previewed on one bounded line, with invisible characters escaped', () => {
    expect(preview(fromText('a\n\u202eb'), 20)).toEqual({ text: 'a\\n\\u{202e}b', isHex: false });
    expect(preview(fromText('a\r\nb'), 20)).toEqual({ text: 'a\\r\\nb', isHex: false });
    expect(preview(fromText('abcdef'), 3).text).toBe('abc…');
    expect(preview(Uint8Array.of(0xff, 0), 20)).toEqual({ text: 'ff 00', isHex: true });
  });

  it('are percent-encoded as one URL path segment', () => {
    expect(percentEncode(fromText('a/../é?%'))).toBe('a%2f..%2f%c3%a9%3f%25');
  });
});
