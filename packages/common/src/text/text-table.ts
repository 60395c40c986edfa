/** Formats rows of text as aligned columns. */

export type Alignment = 'left' | 'right';

/** One line per row, with two spaces between columns. A column without an alignment is aligned left. */
export function textTable(
  rows: readonly (readonly string[])[],
  alignments: readonly Alignment[] = [],
  { gap = '  ', widthOf = (cell: string): number => cell.length } = {},
): string[] {
  const widths: number[] = [];
  for (const row of rows)
    row.forEach((cell, column) => (widths[column] = Math.max(widths[column] ?? 0, widthOf(cell))));
  const pad = (cell: string, column: number): string => {
    const padding = ' '.repeat((widths[column] ?? 0) - widthOf(cell));
    return alignments[column] === 'right' ? padding + cell : cell + padding;
  };
  return rows.map((row) => row.map(pad).join(gap).trimEnd());
}
