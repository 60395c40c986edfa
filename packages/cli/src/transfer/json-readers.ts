/**
 * Reads the JSON formats: one object of keys and values, and records in JSON Lines, in an array, or in the output of etcd or Consul.
 */
import { isUtf8 } from 'node:buffer';
import { counted } from '../cluster/change-text.ts';
import type { EntryReader, Fields, OnEntry } from './entry.ts';
import { BadInput, ENTRY_TEXT_MAX, entryOf, fromBase64, optionalFields, quote } from './entry.ts';
import type { Path, Visitor } from './json-walker.ts';
import { JsonWalker, textOfJson } from './json-walker.ts';

/** The members of a record, each as its source text. */
type Members = ReadonlyMap<string, string>;

export function objectReader(onEntry: OnEntry): EntryReader {
  let isComplete = false;
  return readerOf({
    depth: 1,
    value([key], source, line) {
      if (isComplete)
        throw new BadInput(line, 'a second JSON object follows; in JSON Lines each needs "key" and "value"');
      onEntry(entryOf(line, { key, value: textOfJson(source) }));
    },
    closed: () => void (isComplete = true),
  });
}

/** An array of the records of JSON Lines. With `mayBeConsul`, values that all look like base64 are refused as ambiguous. */
export function arrayReader(onEntry: OnEntry, mayBeConsul: boolean): EntryReader {
  let isAmbiguous = mayBeConsul;
  let example: string | undefined;
  const visitor = recordVisitor(2, (members, line) => {
    const fields = recordFields(members, line);
    onEntry(entryOf(line, fields));
    if (!isAmbiguous || !fields.value) return;
    const bytes = fields.value.length % 4 === 0 && !fields.encoding ? fromBase64(fields.value) : undefined;
    isAmbiguous = bytes !== undefined && isUtf8(bytes);
    example ??= fields.value;
  });
  return readerOf(visitor, () => {
    if (!isAmbiguous || example === undefined) return [];
    const remedy = 'give --format consul to decode them, or --format json to keep them';
    throw new BadInput(undefined, `all values, such as ${quote(example)}, could be base64; ${remedy}`);
  });
}

/** Also reads the reply of Consul's HTTP API, which has capitalized names, and null for an empty value. */
export function consulReader(onEntry: OnEntry): EntryReader {
  let flagged = 0;
  const visitor = recordVisitor(2, (members, line) => {
    const get = (name: string, other: string) => memberText(members, name) ?? memberText(members, other);
    const value = members.has('value') || members.has('Value') ? (get('value', 'Value') ?? '') : undefined;
    onEntry(entryOf(line, { key: get('key', 'Key'), value, encoding: 'base64' }));
    if ((get('flags', 'Flags') ?? '0') !== '0') flagged += 1;
  });
  return readerOf(visitor, () => (flagged === 0 ? [] : [`the Consul flags of ${counted(flagged, 'key')} are dropped`]));
}

export function etcdReader(onEntry: OnEntry): EntryReader {
  let [keys, empty, leased] = [0, 0, 0];
  let hasMore = false;
  const records = recordVisitor(3, (members, line) => {
    // etcd omits an empty value.
    const value = memberText(members, 'value') ?? '';
    onEntry(entryOf(line, { key: memberText(members, 'key'), value, keyEncoding: 'base64', encoding: 'base64' }));
    keys += 1;
    if (value === '') empty += 1;
    if ((memberText(members, 'lease') ?? '0') !== '0') leased += 1;
  });
  const isOfKeys = ([name]: Path, line: number): boolean => {
    if (name !== undefined && ['header', 'kvs', 'count', 'more'].includes(name)) return name === 'kvs';
    throw new BadInput(
      line,
      `the output of "etcdctl get -w json" has no ${name === undefined ? 'array' : quote(name)} here`,
    );
  };
  const visitor: Visitor = {
    depth: records.depth,
    value(path, source, line) {
      if (isOfKeys(path, line)) records.value(path, source, line);
      else if (path[0] === 'more') hasMore = source === 'true';
    },
    closed(path, isArray, line) {
      if (path.length > 0 && isOfKeys(path, line)) records.closed(path, isArray, line);
      else if (path.length === 0 && isArray) isOfKeys(path, line);
    },
  };
  return readerOf(visitor, () => [
    ...(leased > 0 ? [`${counted(leased, 'key')} had a lease in etcd and will not expire here`] : []),
    ...(hasMore ? ['etcd has more keys than the file holds; was it written with --limit?'] : []),
    ...(keys > 0 && empty === keys ? ['all values are empty; was the file written with --keys-only?'] : []),
  ]);
}

/** Records that span lines, as `jq .` prints them. */
export function recordsReader(onEntry: OnEntry): EntryReader {
  return readerOf(recordVisitor(1, (members, line) => onEntry(entryOf(line, recordFields(members, line)))));
}

/** One record per line. `JSON.parse` reads the usual line several times faster than the walker, which reads and explains the rest. */
export function linesReader(onEntry: OnEntry): EntryReader {
  const walker = new JsonWalker(recordVisitor(1, (members, at) => onEntry(entryOf(at, recordFields(members, at)))));
  let rest = '';
  let line = 0;
  const readLine = (text: string): void => {
    line += 1;
    const fields = plainFields(text);
    if (fields !== undefined) return onEntry(entryOf(line, fields));
    // Files that were joined with `cat` have a byte order mark in the middle.
    const trimmed = text.trim();
    if (trimmed === '') return;
    walker.write(`${trimmed}\n`, line);
    if (!walker.isBetweenDocuments) throw new BadInput(line, 'the JSON ends too early; the line may be truncated');
  };
  return {
    write(text) {
      const lines = /[\r\n]/.test(text) ? (rest + text).split(/\r\n|\n|\r(?!$)/) : [rest + text];
      rest = lines.pop() as string;
      for (const each of lines) readLine(each);
      if (rest.length > ENTRY_TEXT_MAX) throw new BadInput(line + 1, 'the value is larger than the limit of 1 MiB');
    },
    end() {
      readLine(rest);
      return [];
    },
  };
}

/** Undefined unless parsing loses nothing: the key and value are strings. */
function plainFields(text: string): Fields | undefined {
  let record: Record<string, unknown> | null;
  try {
    record = text.startsWith('{') ? (JSON.parse(text) as Record<string, unknown>) : null;
  } catch {
    return undefined;
  }
  if (typeof record?.['key'] !== 'string' || typeof record['value'] !== 'string') return undefined;
  if (Number.isSafeInteger(record['ttlMs'])) record['ttlMs'] = String(record['ttlMs']);
  return optionalFields.every((name) => record[name] === undefined || typeof record[name] === 'string')
    ? record
    : undefined;
}

function recordFields(members: Members, line: number): Fields {
  if (members.has('error') && !members.has('key'))
    throw new BadInput(
      line,
      'the command that wrote this file failed here, so keys are missing; to import the rest, delete this line',
    );
  // PowerShell and .NET capitalize the names.
  const value = members.get('value') ?? members.get('Value');
  const fields: Record<string, string | undefined> = {
    key: memberText(members, 'key') ?? memberText(members, 'Key'),
    value: value && textOfJson(value),
  };
  for (const name of optionalFields) fields[name] = memberText(members, name);
  return fields;
}

/** A member that is null counts as absent. */
function memberText(members: Members, name: string): string | undefined {
  const source = members.get(name);
  return source === undefined || source === 'null' ? undefined : textOfJson(source);
}

const MEMBERS_MAX = 1000;

/** Collects the objects whose members are at `depth`. */
function recordVisitor(depth: number, onRecord: (members: Members, line: number) => void): Visitor {
  const members = new Map<string, string>();
  let length = 0;
  const notRecord = (line: number): BadInput => new BadInput(line, 'expected an object with "key" and "value"');
  return {
    depth,
    value(path, source, line) {
      const name = path[depth - 1];
      if (name === undefined) throw notRecord(line);
      if (members.has(name)) throw new BadInput(line, `the record has ${quote(name)} twice`);
      length += name.length + source.length;
      if (members.size === MEMBERS_MAX || length > ENTRY_TEXT_MAX) throw new BadInput(line, 'the record is too large');
      members.set(name, source);
    },
    closed(path, isArray, line) {
      if (path.length !== depth - 1) return;
      if (isArray) throw notRecord(line);
      onRecord(members, line);
      members.clear();
      length = 0;
    },
  };
}

function readerOf(visitor: Visitor, warnings: () => readonly string[] = () => []): EntryReader {
  const walker = new JsonWalker(visitor);
  return {
    write: (text) => walker.write(text),
    end() {
      walker.end();
      return warnings();
    },
  };
}
