import type { Alignment } from '@kvorum/common/internal';
import { textTable } from '@kvorum/common/internal';

/** A table in the form that Oxfmt leaves alone. The first row is the header. */
export function markdownTable(rows: readonly (readonly string[])[], alignments: readonly Alignment[]): string[] {
  const rule = alignments.map((alignment, column) => {
    const width = Math.max(3, ...rows.map((row) => row[column]?.length ?? 0));
    return (alignment === 'right' ? ':' : '').padStart(width, '-');
  });
  const closed = rows.toSpliced(1, 0, rule).map((row) => [...rule.map((_, column) => row[column] ?? ''), '']);
  return textTable(closed, alignments, { gap: ' | ' }).map((line) => `| ${line}`);
}
