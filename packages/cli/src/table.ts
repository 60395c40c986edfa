/**
 * Columns of text, aligned by the width they have on a terminal.
 */
import { stripVTControlCharacters } from 'node:util';
import type { Paint } from './style.ts';

/** Rows of cells as lines; the last column is not padded, and no cell begins a new line. */
export function alignColumns(cells: readonly (readonly string[])[]): string[] {
  const rows = cells.map((row) => row.map((cell) => cell.replaceAll('\n', '\\x0a')));
  const widths: number[] = [];
  for (const row of rows) {
    row.forEach((cell, column) => (widths[column] = Math.max(widths[column] ?? 0, displayWidth(cell))));
  }
  return rows.map((row) =>
    row
      .map((cell, column) =>
        column === row.length - 1 ? cell : cell + ' '.repeat((widths[column] ?? 0) - displayWidth(cell)),
      )
      .join('  ')
      .trimEnd(),
  );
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
