import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { fromHex, fromText, percentEncode, preview, toText } from '../../src/app/keys/bytes.ts';
import { draftOf, valueOf } from '../../src/app/keys/draft.ts';

const anyBytes = fc.oneof(
  fc.uint8Array().map((bytes) => Uint8Array.from(bytes)),
  fc.string({ unit: 'binary' }).map(fromText),
  fc.string({ unit: fc.constantFrom('a', '\r', '\n', '\r\n') }).map(fromText),
);

describe('bytes in the key browser', () => {
  it('survive the editor, as text or as hex', () => {
    fc.assert(
      fc.property(anyBytes, (bytes) => {
        const draft = draftOf(bytes);
        expect(draft.text).not.toContain('\r');
        expect(valueOf(draft)).toEqual(bytes);
      }),
      { seed: 1 },
    );
  });

  it('are hex if a text field would change them', () => {
    expect(['a\r\nb\n', 'a\rb', 'a\0'].map((text) => draftOf(fromText(text)).form)).toEqual(['hex', 'hex', 'hex']);
    expect(toText(fromText('\ufeffa\tb\n'))).toBe('\ufeffa\tb\n');
    expect([fromHex('abc'), fromHex('0x')]).toEqual([undefined, undefined]);
  });

  it('are edited as text with CRLF line endings, which new lines get too', () => {
    const draft = draftOf(fromText('a\r\nb'));
    expect(valueOf({ ...draft, text: `${draft.text}\nc` })).toEqual(fromText('a\r\nb\r\nc'));
    expect(draftOf(fromText(`a${'\r\n'.repeat(50_000)}`)).form).toBe('crlf');
  });

  it('look different if they differ in their spaces', () => {
    const texts = ['a b', 'a\u00a0b', ' a b '].map((text) => preview(fromText(text), 20).text);
    expect(texts).toEqual(['a b', 'a\\u{a0}b', '\\u{20}a b\\u{20}']);
  });

  it('show the text within binary data', () => {
    const key = Uint8Array.of(0xac, 0xed, 0x74, 0, ...fromText('session:7"'));
    expect(preview(key, 40)).toEqual({ text: 'ac ed 74 00 "session:7" 22', isHex: true });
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
