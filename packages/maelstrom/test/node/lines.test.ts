import { expect, it } from 'vitest';
import { Lines } from '../../src/node/lines.ts';

function linesOf(pieces: readonly string[], lengthMax?: number): readonly string[] {
  const taken: string[] = [];
  const lines = new Lines(
    (line) => taken.push(line),
    () => taken.push('(too long)'),
    lengthMax,
  );
  for (const piece of pieces) lines.add(piece);
  lines.end();
  return taken;
}

it('input is split into lines across chunk boundaries', () => {
  expect(linesOf(['on', 'e\ntwo\n\n', '  \nthr', 'ee'])).toEqual(['one', 'two', '', '  ', 'three']);
  expect(linesOf(['one\n'])).toEqual(['one']);
  expect(linesOf([''])).toEqual([]);
});

it('an overlong line is reported and skipped, and the next line is read', () => {
  expect(linesOf(['12345', '678', '9\nnext\n12345678\n123456789\n'], 8)).toEqual([
    '(too long)',
    'next',
    '12345678',
    '(too long)',
  ]);
});
