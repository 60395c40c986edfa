/**
 * Finds the delimiter, the header and the columns of a CSV or TSV file in its first lines. What is ambiguous is
 * refused.
 *
 * Invariant: only a title and the header are skipped silently. A title is a line with at most one filled cell.
 */
import Papa from 'papaparse';
import { pluralize } from '@kvorum/common/internal';
import type { InputOptions } from './options.ts';
import type { Fields, Findings } from './entry.ts';
import { BadInput, optionalFields, quote, quoteAll } from './entry.ts';

export interface TableLayout extends Findings {
  readonly delimiter: string;
  /** The header is written like "key, value", which announces a space after each delimiter. */
  readonly isSpaced?: boolean;
  /** The number of lines before the data, and their length. */
  readonly skipped: { readonly lines: number; readonly length: number };
  readonly header: readonly string[] | undefined;
  readonly width: number;
  /** The index of each field's column. */
  readonly columns: readonly (readonly [keyof Fields, number])[];
}

/** One line, split at one delimiter. */
interface Row {
  readonly line: number;
  readonly start: number;
  readonly end: number;
  readonly delimiter: string;
  readonly cells: readonly string[];
}

const HEADER_LINES_MAX = 100;
const SAMPLE_ROWS = 20;
const CHOOSE = 'choose with --key-column and --value-column, by name or number';

export function findLayout(head: string, options: InputOptions): TableLayout {
  const { format, keyColumn = 'key', valueColumn = 'value', noHeader = false } = options;
  const lines = firstLines(head);
  const declared = /^\s*"?sep=([^"\r\n])"?[\r\n]/i.exec(head)?.[1];
  const delimiters = format === 'tsv' ? ['\t'] : declared === undefined ? ['\t', ',', ';', '|'] : [declared];
  const rows = lines.flatMap((line) => delimiters.map((delimiter) => split(head, line, delimiter)));
  const names = [keyColumn, valueColumn].filter((column) => !isNumber(column));
  const isHeader = ({ cells }: Row): boolean =>
    names.length > 0 && cells.length > 1 && names.every((name) => indexesOf(cells, name).length > 0);
  const named = noHeader ? undefined : rows.find(isHeader);
  if (named !== undefined) return withHeader(head, named, lines, options);

  const table = tableRows(head, lines, delimiters);
  const [first] = table;
  if (first === undefined) {
    const cause = 'expected JSON, or a key and a value with a comma, semicolon or tab between them';
    throw new BadInput(lines[0]?.line, cause);
  }
  const isChosen = options.keyColumn !== undefined || options.valueColumn !== undefined;
  if (noHeader) return withoutHeader(first, lines, options, []);
  const start = table.findIndex((row) => !isTitle(row));
  const top = table[start] ?? first;
  if (!isChosen && top.cells.length === 2 && !looksLikeHeader(top, table[start + 1]))
    return withoutHeader(first, lines, options, [
      `line ${first.line} is taken as data, since it does not look like a header`,
    ]);
  return withHeader(head, top, lines, options);
}

type Line = Pick<Row, 'line' | 'start' | 'end'>;

/** Without blank ones, and without the line in which Excel names the delimiter. */
function firstLines(head: string): Line[] {
  const lines: Line[] = [];
  let line = 0;
  for (const { 0: text, index: start } of head.matchAll(/[^\r\n]*(?:\r\n?|\n|$)/g)) {
    line += 1;
    if (!/^(?:[\s,;|"]*|"?sep=."?\s*)$/i.test(text)) lines.push({ line, start, end: start + text.length });
    if (lines.length === HEADER_LINES_MAX) break;
  }
  return lines;
}

function split(head: string, line: Line, delimiter: string): Row {
  const text = head.slice(line.start, line.end).replace(/[\r\n]+$/, '');
  const cells = Papa.parse<string[]>(text, { delimiter, newline: '\n' }).data[0] ?? [];
  while (cells.length > 2 && cells.at(-1)?.trim() === '') cells.pop();
  return { ...line, delimiter, cells };
}

/**
 * The rows from the first one that has several cells, split at the delimiter that gives most of them the same width.
 */
function tableRows(head: string, lines: readonly Line[], delimiters: readonly string[]): Row[] {
  const tables = delimiters.map((delimiter) => {
    const all = lines.slice(0, SAMPLE_ROWS).map((line) => split(head, line, delimiter));
    const rows = all.filter(({ cells }) => cells.length > 1);
    const regular = rows.filter(({ cells }) => cells.length === rows[0]?.cells.length).length;
    return { rows, regular, delimiter };
  });
  const [best, next] = tables.sort((a, b) => b.regular - a.regular);
  if (best === undefined) return [];
  if (best.regular > 0 && best.regular === next?.regular && best.delimiter !== '\t') {
    const cause = `both "${best.delimiter}" and "${next.delimiter}" could separate the columns`;
    throw new BadInput(best.rows[0]?.line, `${cause}; add a header such as key${next.delimiter}value`);
  }
  return best.rows;
}

/** A spreadsheet pads a title with empty cells. */
function isTitle({ cells }: Row): boolean {
  return cells.filter((cell) => cell.trim() !== '').length <= 1;
}

/** All cells are words, and the first is not one of a series such as k1, k2. */
function looksLikeHeader({ cells }: Row, next: Row | undefined): boolean {
  const shape = (cell = ''): string => cell.replaceAll(/\d+/g, '0');
  return cells.every((cell) => /^\s*\p{L}[\p{L}\p{N}_ ()-]*$/u.test(cell)) && shape(cells[0]) !== shape(next?.cells[0]);
}

function withHeader(head: string, row: Row, lines: readonly Line[], options: InputOptions): TableLayout {
  const { line, end, delimiter } = row;
  const spaced = split(head, row, `${delimiter} `);
  const isSpaced = spaced.cells.length === row.cells.length;
  const { cells } = isSpaced ? spaced : row;
  const header = cells.map((cell) => cell.trim());
  const find = (name: string): number | undefined => {
    const [index, other] = isNumber(name) ? [numbered(name, row)] : indexesOf(header, name);
    if (index === undefined || other === undefined) return index;
    throw new BadInput(
      line,
      `columns ${index + 1} and ${other + 1} are both named ${quote(name)}; rename one, or ${CHOOSE}`,
    );
  };
  const choose = (given: string | undefined, usual: string): number | undefined => {
    const index = find(given ?? usual);
    if (index !== undefined || given === undefined) return index;
    throw new BadInput(line, `there is no column ${quote(given)}; the columns are ${quoteAll(header)}`);
  };
  let key = choose(options.keyColumn, 'key');
  let value = choose(options.valueColumn, 'value');
  const missing = key === undefined ? 'key' : value === undefined ? 'value' : undefined;
  if (header.length === 2 && key !== undefined) value ??= 1 - key;
  if (header.length === 2 && value !== undefined) key ??= 1 - value;
  if (key === undefined || value === undefined) {
    const cause = `the columns ${quoteAll(header)} are ambiguous, since none is named "${missing}"`;
    throw new BadInput(line, `${cause}; ${CHOOSE}, or give --no-header if this line is data`);
  }
  const columns: [keyof Fields, number][] = [
    ['key', key],
    ['value', value],
  ];
  for (const field of optionalFields) {
    const index = find(field);
    if (index !== undefined && index !== key && index !== value) columns.push([field, index]);
  }
  const lost = lines.filter((each) => each.line < line && !isTitle(split(head, each, delimiter)));
  const isGuessed = [options.keyColumn ?? 'key', options.valueColumn ?? 'value'].every(
    (column) => isNumber(column) || find(column) === undefined,
  );
  const isChosen = options.keyColumn !== undefined || options.valueColumn !== undefined;
  const assumed = quote(header[missing === 'key' ? key : value] ?? '');
  const warnings = [];
  const omissions = [];
  if (missing && !isChosen)
    warnings.push(`no column is named "${missing}", so the ${missing}s are taken from ${assumed}`);
  if (isGuessed) {
    const guess = `line ${line} is taken as the header; give --no-header if it is data`;
    const next = lines.find((each) => each.line > line);
    if (looksLikeHeader(row, next && split(head, next, delimiter))) warnings.push(guess);
    else omissions.push(`${guess}, or else choose the columns by name`);
  }
  if (lost.length > 0) {
    const cause = `left out ${pluralize(lost.length, 'row')} above the header on line ${line}, from line ${lost[0]?.line} on`;
    omissions.push(`${cause}; move data below the header, and delete a title that has ${quote(delimiter)}`);
  }
  return {
    delimiter,
    isSpaced,
    skipped: { lines: line, length: end },
    header: cells,
    width: header.length,
    columns,
    warnings,
    omissions,
  };
}

/** Without a header nothing marks a title, so the data starts on the first line. */
function withoutHeader(row: Row, lines: readonly Line[], options: InputOptions, warnings: string[]): TableLayout {
  const { delimiter, cells } = row;
  const { keyColumn, valueColumn } = options;
  if (cells.length > 2 && (keyColumn === undefined || valueColumn === undefined))
    throw new BadInput(
      row.line,
      `${cells.length} columns are ambiguous; number them with --key-column and --value-column`,
    );
  const key = numbered(keyColumn ?? (valueColumn === '1' ? '2' : '1'), row);
  const value = numbered(valueColumn ?? (key === 0 ? '2' : '1'), row);
  const { line, start } = lines[0] ?? row;
  const columns = [
    ['key', key],
    ['value', value],
  ] as const;
  return {
    delimiter,
    skipped: { lines: line - 1, length: start },
    header: undefined,
    width: cells.length,
    columns,
    warnings,
    omissions: [],
  };
}

function numbered(column: string, { line, cells }: Row): number {
  const number = isNumber(column) ? Number(column) : 0;
  if (number >= 1 && number <= cells.length) return number - 1;
  throw new BadInput(line, `there is no column ${quote(column)}; the columns have the numbers 1 to ${cells.length}`);
}

function isNumber(column: string): boolean {
  return /^\d+$/.test(column);
}

/** Ignores case, spaces and punctuation: "TTL (ms)" is ttlMs. */
function indexesOf(cells: readonly string[], name: string): number[] {
  const plain = (text: string): string => text.toLowerCase().replaceAll(/[\s_()"#-]/g, '');
  return cells.flatMap((cell, index) => (plain(cell) === plain(name) ? [index] : []));
}
