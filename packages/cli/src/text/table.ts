/**
 * Columns of text, aligned by the width they have on a terminal.
 */
import { createRequire } from 'node:module';
import type stringWidth from 'string-width';
import { textTable } from '@kvorum/common/internal';
import type { Paint } from './style.ts';

const require = createRequire(import.meta.url);

/** Rows of cells as lines. No cell begins a new line. */
export function alignColumns(cells: readonly (readonly string[])[]): string[] {
  const rows = cells.map((row) => row.map((cell) => cell.replaceAll('\n', '\\x0a')));
  // Loading the library takes about 30 ms, which a command without a table should not spend.
  const { default: widthOf } = require('string-width') as { default: typeof stringWidth };
  return textTable(rows, [], { widthOf });
}

/** A table under a row of bold titles. */
export function titled(titles: readonly string[], rows: readonly (readonly string[])[], paint: Paint): string[] {
  return alignColumns([titles.map((title) => paint('bold', title)), ...rows]);
}
