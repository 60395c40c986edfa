/**
 * Detects the format of an input from its start, and parses it.
 */
import type { Format, InputOptions } from '../commands/transfer.ts';
import { JsonScan } from '../json-word.ts';
import { countLineEnds, decodeText } from './decode-text.ts';
import type { EntryReader, OnEntry } from './entry.ts';
import { BadInput, ENTRY_TEXT_MAX, optionalFields, quote } from './entry.ts';
import { arrayReader, consulReader, etcdReader, linesReader, objectReader, recordsReader } from './json-readers.ts';
import { findLayout } from './table-layout.ts';
import { tableReader } from './table-reader.ts';

export interface Parsed {
  /** Undefined for an empty input. */
  readonly format: Format | undefined;
  readonly warnings: readonly string[];
}

export interface EntrySink {
  readonly add: OnEntry;
  /** Called after each chunk, to apply backpressure. */
  flush(): Promise<void>;
}

/** Throws a BadInput. */
export async function readEntries(
  chunks: AsyncIterable<Uint8Array>,
  options: InputOptions,
  sink: EntrySink,
): Promise<Parsed> {
  const texts = decodeText(chunks);
  try {
    // The head holds a whole entry, and the start of the next.
    const pieces: string[] = [];
    for (let length = 0; length <= ENTRY_TEXT_MAX;) {
      const next = await texts.next();
      if (next.done) break;
      pieces.push(next.value);
      length += next.value.length;
    }
    const head = pieces.join('');
    if (head.length <= ENTRY_TEXT_MAX && head.trim() === '')
      return { format: undefined, warnings: ['the input is empty'] };
    const [format, reader] = chooseReader(head, options, sink.add);
    for (const source of [pieces, texts]) {
      for await (const text of source) {
        reader.write(text);
        await sink.flush();
      }
    }
    return { format, warnings: reader.end() };
  } finally {
    await texts.return();
  }
}

/** An object begins with a name, so "{tag}key,value" is a table, and so is a text under the title "[2024] Prices". */
const JSON_START =
  /^(?!\s*\[[\w :./-]+\]\s*\S)\s*(?:\/\/.*[\r\n]\s*)*(?:\/\*[^]{0,999}?\*\/\s*)?(?:\{\s*(?:["'“}/]|\w+\s*:\s|$)|\[\s*(?:[{["/\d-]|true|false|null|\]\s*$|$))/;
const TEXT_BEFORE_JSON = /^\s*([^,;|\t\r\n]{1,999})[\r\n]\s*(?:\[\s*)?\{\s*"/;
/** Members may come in any order. */
const ETCD_START = new RegExp(
  String.raw`^\s*\{\s*(?:"(?:count|more)"\s*:\s*"?\w+"?\s*,\s*)*(?:` +
    String.raw`"header"\s*:\s*\{\s*"(?:cluster_id|member_id|revision|raft_term)"|` +
    String.raw`"kvs"\s*:\s*\[\s*\{[^}]*"(?:create|mod)_revision")`,
);
const RECORD_MEMBERS = new Set(['key', 'value', 'command', 'version', ...optionalFields]);

function chooseReader(head: string, options: InputOptions, onEntry: OnEntry): [Format, EntryReader] {
  const { keyColumn, valueColumn, noHeader } = options;
  const isTable = noHeader === true || keyColumn !== undefined || valueColumn !== undefined || !JSON_START.test(head);
  const stray = isTable && options.format === undefined ? TEXT_BEFORE_JSON.exec(head.slice(0, 2000))?.[1] : undefined;
  if (stray !== undefined)
    throw new BadInput(
      1 + countLineEnds(head.slice(0, head.indexOf(stray))),
      `${quote(stray)} is not JSON; delete this line`,
    );
  const format = options.format ?? (isTable ? 'csv' : detectJson(head));
  const isArray = /^\s*\[/.test(head);
  switch (format) {
    case 'csv':
    case 'tsv': {
      const layout = findLayout(head, options);
      return [layout.delimiter === '\t' ? 'tsv' : 'csv', tableReader(layout, head, onEntry)];
    }
    case 'etcd':
      return [format, etcdReader(onEntry)];
    case 'consul':
      return [format, consulReader(onEntry)];
    case 'json':
      return [format, isArray ? arrayReader(onEntry, options.format === undefined) : objectReader(onEntry)];
    case 'jsonl':
      return [format, /^\s*\{\s*[\r\n]/.test(head) ? recordsReader(onEntry) : linesReader(onEntry)];
  }
}

function detectJson(head: string): Format {
  if (ETCD_START.test(head)) return 'etcd';
  // The reader will refuse the comment.
  if (/^\s*\//.test(head)) return 'json';
  const start = head.indexOf('{');
  const end = start === -1 ? undefined : new JsonScan().end(head, start);
  const first = parseObject(head.slice(start, end ?? start));
  const names = Object.keys(first ?? {});
  if (/^\s*\[/.test(head)) return names.includes('flags') || names.includes('Flags') ? 'consul' : 'json';
  // The reader will explain what is wrong, or the object is too large to be a record.
  if (first === undefined) return /^\s*\{ ?"(?:key|command)"\s*:/.test(head) ? 'jsonl' : 'json';
  if (/^\s*\{/.test(head.slice(end))) return 'jsonl';
  if (names.includes('key') && (first['command'] === 'scan' || first['command'] === 'keys')) return 'jsonl';
  if (names.length === 1 && Object.hasOwn(Object(first['error']) as object, 'outcome')) return 'jsonl';
  if (!names.includes('key') || !names.includes('value')) return 'json';
  const other = names.find((name) => !RECORD_MEMBERS.has(name));
  if (other === undefined) return 'jsonl';
  const remedy = 'give --format jsonl if it is one record, or --format json if each member is a key';
  throw new BadInput(
    1 + countLineEnds(head.slice(0, start)),
    `an object with "key", "value" and ${quote(other)} is ambiguous; ${remedy}`,
  );
}

function parseObject(text: string): Record<string, unknown> | undefined {
  try {
    return JSON.parse(text) as Record<string, unknown>;
  } catch {
    return undefined;
  }
}
