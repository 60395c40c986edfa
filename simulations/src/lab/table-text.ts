/**
 * The tables of the lab for a terminal and as Markdown.
 */
import { textTable } from '@kvorum/common/internal';
import { markdownTable } from '../cli/markdown-table.ts';
import { definitionLines, wrap } from '../cli/wrap.ts';
import { protocolLegend } from './protocol-descriptions.ts';
import type { Table } from './tables.ts';

export function terminalText(protocols: readonly string[], tables: readonly Table[]): string[] {
  return [
    'Protocols',
    ...definitionLines(protocolLegend(protocols)),
    ...tables.flatMap(({ title, note, rows, alignments, legend }) => [
      ...['', title, ...wrap(note)],
      ...['', ...textTable(rows, alignments)],
      ...['', ...definitionLines(legend)],
    ]),
  ];
}

export function markdownText(tables: readonly Table[]): string {
  return tables
    .flatMap(({ title, note, rows, alignments, legend }) => [
      ...[`## ${title}`, '', note, ''],
      ...[...markdownTable(rows, alignments), ''],
      ...[...legend.map(([term, meaning]) => `- **${term}:** ${meaning}`), ''],
    ])
    .join('\n');
}
