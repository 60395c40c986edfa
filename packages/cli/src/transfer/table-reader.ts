/**
 * Reads the rows of a CSV or TSV file. Cells are neither trimmed nor converted.
 *
 * State: the text of the unfinished row, and its line.
 */
import Papa from 'papaparse';
import { pluralize } from '@kvorum/common/internal';
import { countLineEnds } from './decode-text.ts';
import type { OnRecord, RecordReader } from './entry.ts';
import { BadInput, ENTRY_TEXT_MAX, quote, quoteAll } from './entry.ts';
import type { InputOptions } from './options.ts';
import type { TableLayout } from './table-layout.ts';
import { Totals } from './totals.ts';

const QUOTING = 'a cell that begins with a quote must end with one, and quotes inside it are doubled';

/** `head` is the start of the text in which the layout was found; it is still to be written. */
export function tableReader(
  layout: TableLayout,
  head: string,
  options: InputOptions,
  onRecord: OnRecord,
): RecordReader {
  const { delimiter, isSpaced = false, header, width, columns } = layout;
  // With LF, rows may end in LF or CRLF.
  const newline = /^[\r\n]*[^\r\n]*\r+(?![\r\n])/.test(head) ? '\r' : '\n';
  const needed = 1 + Math.max(...columns.slice(0, 2).map(([, index]) => index));
  const warnings = [...layout.warnings];
  const omissions = [...layout.omissions];
  const unused = Array.from({ length: width }, (_, index) => index).filter((index) =>
    columns.every(([, used]) => used !== index),
  );
  /** The unused columns that have data. */
  const ignored = new Set<number>();
  const totals = new Totals();
  let toSkip = layout.skipped.length;
  let line = layout.skipped.lines + 1;
  let text = '';
  let cursor = 0;
  let hasRepeatedHeader = false;
  let blankLine: number | undefined;
  /** The first of the last rows, if they follow a blank row and have no values. */
  let noteLine: number | undefined;

  function readRow(cells: readonly string[], source: string): void {
    if (cells.every((cell) => cell.trim() === '') && !/"\s+"/.test(source)) {
      blankLine = line;
      return;
    }
    if (cells.length < needed || cells.some((cell, index) => index >= width && cell.trim() !== '')) {
      const remedy =
        cells.length > width
          ? `put double quotes around a value that contains ${quote(delimiter)}`
          : 'complete the row, or delete it if it is a note';
      throw new BadInput(line, `expected ${width} columns, but ${quote(source.trim())} has ${cells.length}; ${remedy}`);
    }
    if (!hasRepeatedHeader && header?.every((name, index) => name.trim() === cells[index]?.trim())) {
      hasRepeatedHeader = true;
      warnings.push(`line ${line} repeats the header and is taken as data`);
    }
    for (const index of unused) if (cells[index]?.trim()) ignored.add(index);
    const fields: Record<string, string | null> = {};
    for (const [field, index] of columns) fields[field] = cells[index] ?? null;
    if (fields['value'] !== '') noteLine = undefined;
    else if (blankLine === line - 1) noteLine ??= line;
    totals.add(fields['key'] ?? '', fields['value'] ?? '', line);
    onRecord(fields, line);
  }

  /** Papa Parse does not see a quote that follows a space, so such a row is split again. */
  function withoutSpaces(cells: readonly string[], source: string): readonly string[] {
    if (source.includes(`${delimiter}"`)) return cells;
    if (!cells.some((cell) => cell.startsWith(' "')))
      return cells.map((cell, at) => (at > 0 ? cell.replace(/^ /, '') : cell));
    const { data, errors } = Papa.parse<string[]>(source.replace(/[\r\n]+$/, ''), {
      delimiter: `${delimiter} `,
      newline,
    });
    if (errors.length > 0) throw new BadInput(line, `a quote is not closed on its line; ${QUOTING}`);
    return data[0] ?? [];
  }

  const parser = new Papa.Parser({
    delimiter,
    newline,
    // The fast mode does not report the cursor.
    fastMode: false,
    step({ data, errors, meta }: Papa.ParseStepResult<string[][]>) {
      if (errors.length > 0) throw new BadInput(line, `text follows a closing quote; ${QUOTING}`);
      const source = text.slice(cursor, meta.cursor);
      const cells = data[0] as string[];
      const last = cells.at(-1) as string;
      if (last.endsWith('\r') && source.endsWith(`${delimiter}${last}\n`))
        cells[cells.length - 1] = last.replace(/\r+$/, '');
      readRow(isSpaced ? withoutSpaces(cells, source) : cells, source);
      line += countLineEnds(source);
      cursor = meta.cursor;
    },
  });

  function write(more: string): void {
    text += more.slice(toSkip);
    toSkip = Math.max(0, toSkip - more.length);
    parser.parse(text, 0, true);
    text = text.slice(cursor);
    cursor = 0;
    if (text.length > ENTRY_TEXT_MAX)
      throw new BadInput(line, `the row has more than ${pluralize(ENTRY_TEXT_MAX, 'character')}; ${QUOTING}`);
  }

  return {
    write,
    end() {
      write(newline);
      if (text !== '') throw new BadInput(line, `a quote is not closed; ${QUOTING}`);
      if (noteLine !== undefined)
        warnings.push(`line ${noteLine} may be a note, but is taken as a key with an empty value`);
      if (ignored.size > 0) {
        const names = unused
          .filter((index) => ignored.has(index))
          .map((index) => header?.[index]?.trim() || `${index + 1}`);
        const finding = `ignored the column${names.length > 1 ? 's' : ''} ${quoteAll(names)}`;
        // A user who names the column of the values has chosen to omit the others.
        if (options.valueColumn !== undefined) warnings.push(finding);
        else omissions.push(`${finding}; give --value-column to import only the keys and that column`);
      }
      return { warnings: [...warnings, ...totals.warnings()], omissions };
    },
  };
}
