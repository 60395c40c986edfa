/**
 * Columns of text, aligned by the width they have on a terminal.
 */
import { stripVTControlCharacters } from 'node:util';
import { textTable } from '@kvorum/common/internal';
import type { Paint } from './style.ts';

/** Rows of cells as lines. No cell begins a new line. */
export function alignColumns(cells: readonly (readonly string[])[]): string[] {
  const rows = cells.map((row) => row.map((cell) => cell.replaceAll('\n', '\\x0a')));
  return textTable(rows, [], { widthOf: displayWidth });
}

/** A table under a row of bold titles. */
export function titled(titles: readonly string[], rows: readonly (readonly string[])[], paint: Paint): string[] {
  return alignColumns([titles.map((title) => paint('bold', title)), ...rows]);
}

const wide =
  /[\u1100-\u115f\u2e80-\ua4cf\uac00-\ud7a3\uf900-\ufaff\ufe30-\ufe6f\uff00-\uff60\uffe0-\uffe6]|\p{Emoji_Presentation}/u;

function displayWidth(text: string): number {
  let width = 0;
  for (const char of stripVTControlCharacters(text)) {
    if (!/\p{Mn}/u.test(char)) width += wide.test(char) ? 2 : 1;
  }
  return width;
}
