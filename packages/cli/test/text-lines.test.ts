import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { TextLine } from '../src/text/text-lines.ts';
import { TextLines } from '../src/text/text-lines.ts';

function read(bytes: Buffer, chunkBytes = bytes.length, lineLengthMax = 1000): TextLine[] {
  const decoder = new TextLines(lineLengthMax);
  const lines: TextLine[] = [];
  for (let at = 0; at < bytes.length; at += chunkBytes)
    lines.push(...decoder.push(bytes.subarray(at, at + chunkBytes)));
  return [...lines, ...decoder.end()];
}

const encoders = [
  (text: string) => Buffer.from(text),
  (text: string) => Buffer.from(text, 'utf16le'),
  (text: string) => Buffer.from(text, 'utf16le').swap16(),
];

test('every encoding, line ending and chunk size gives the same lines', () => {
  // U+0A0D and U+0D0A have the bytes of line endings in UTF-16.
  const body = fc.string({ unit: fc.constantFrom('a', 'ö', '🙂', '\u0a0d', '\u0d0a', '\r', '\n', '\r\n') });
  const form = fc.constantFrom([encoders[0], ''], ...encoders.map((encode) => [encode, '\ufeff']));
  fc.assert(
    fc.property(body, form, fc.integer({ min: 1, max: 9 }), (rest, [encode, bom], chunkBytes) => {
      const text = `# ${rest}.`;
      const endings = text.match(/\r\n|\r|\n/g) ?? [];
      expect(read(encode(bom + text), chunkBytes)).toEqual(
        text.split(/\r\n|\r|\n/).map((line, index) => ({ text: line, afterBareCr: endings[index - 1] === '\r' })),
      );
    }),
    { seed: 1, numRuns: 500 },
  );
});

test.each([
  ['Latin-1', Buffer.from('a\nö', 'latin1'), 'not UTF-8'],
  ['a lone surrogate', Buffer.from('\ufeffa\n\ud800b', 'utf16le'), 'not UTF-16LE'],
  ['truncated UTF-16', Buffer.from('\ufeffa\nbc', 'utf16le').subarray(0, -1), 'not UTF-16LE'],
  ['a long line', Buffer.from('a\n123456789'), 'too-long'],
])('%s marks only its own line as faulty', (_what, bytes, fault) => {
  expect(read(bytes, 3, 8).map((line) => line.fault)).toEqual([undefined, fault]);
});

test.each(encoders)('a saved U+FFFD is no fault, even beside a malformed line: encoding %#', (encode) => {
  const malformed = encode === encoders[0] ? Buffer.of(0xe2, 0x0a) : encode('\ud800\n');
  const lines = read(Buffer.concat([encode('\ufeffa\ufffd\n'), malformed, encode('\ufffd')]));
  expect(lines.map(({ text, fault }) => [text, fault !== undefined])).toEqual([
    ['a\ufffd', false],
    ['\ufffd', true],
    ['\ufffd', false],
  ]);
});

test.each(['get a\n', '\r\n\r\nget a', 'Настройки\nget a', '設定\r'])('refuses %j in UTF-16 without a mark', (text) => {
  for (const encode of encoders.slice(1))
    for (const chunkBytes of [1, 2, 3, 100])
      expect(() => read(encode(text), chunkBytes)).toThrow('UTF-16 without a byte order mark');
});

test('a line that ends in a multi-byte character is returned without further input', () => {
  expect(new TextLines(10).push(Buffer.from('get ö\n'))).toMatchObject([{ text: 'get ö' }]);
});

test('the limit of a line counts bytes, not characters', () => {
  const lines = new TextLines(4).push(Buffer.from('ööa\nöö\n'));
  expect(lines.map(({ fault }) => fault)).toEqual(['too-long', undefined]);
});

test('empty and three-byte inputs are split into lines correctly', () => {
  expect(read(Buffer.alloc(0))).toEqual([]);
  expect(read(Buffer.from('a\nb')).map((line) => line.text)).toEqual(['a', 'b']);
});
