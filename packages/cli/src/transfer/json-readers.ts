/**
 * Finds the records in JSON: in lines, in arrays, in a listing of etcd or Kvorum, or as the members of one object.
 */
import { FROM_ETCD } from '@kvorum/client/internal';
import { pluralize } from '@kvorum/common/internal';
import type { Members, OnRecord, RecordReader } from './entry.ts';
import { BadInput, ENTRY_TEXT_MAX, quote } from './entry.ts';
import type { Visitor } from './json-walker.ts';
import { JsonWalker, textOfJson } from './json-walker.ts';
import { USE_EXPORT } from './record-kinds.ts';

export function objectReader(onRecord: OnRecord): RecordReader {
  let isComplete = false;
  return readerOf({
    depth: 1,
    value([key], source, line) {
      if (isComplete)
        throw new BadInput(line, 'a second JSON object follows; in JSON Lines each needs "key" and "value"');
      onRecord({ key: key ?? null, value: memberOf(source) }, line);
    },
    closed: () => {
      isComplete = true;
    },
  });
}

export function arrayReader(onRecord: OnRecord): RecordReader {
  return readerOf(recordVisitor(2, onRecord));
}

/** Reads records that span lines, as `jq .` prints them. */
export function recordsReader(onRecord: OnRecord): RecordReader {
  return readerOf(recordVisitor(1, onRecord));
}

/** An object that has its records in one member. Several of them may follow each other, as pages. */
export interface Listing {
  readonly recordsName: string;
  readonly otherNames: readonly string[];
  /** The name of the member that says that more pages follow. */
  readonly moreName: string;
  readonly incomplete: string;
  readonly remedy: string;
}

export const etcdListing: Listing = {
  recordsName: 'kvs',
  otherNames: ['header', 'count'],
  moreName: 'more',
  incomplete: 'etcd has more keys than the file holds; was it written with --limit?',
  remedy: `run: ${FROM_ETCD}`,
};

export const httpListing: Listing = {
  recordsName: 'entries',
  otherNames: ['folders'],
  moreName: 'next',
  incomplete: `the listing has more pages than the file holds; for all keys, ${USE_EXPORT}`,
  remedy: USE_EXPORT,
};

export const mgetListing: Listing = { ...httpListing, recordsName: 'results', otherNames: ['command'] };

export function listingReader(listing: Listing, onRecord: OnRecord): RecordReader {
  const { recordsName, otherNames, moreName } = listing;
  let [keys, folders] = [0, 0];
  /** The most keys that a page of etcd has announced. */
  let announced = 0;
  let [pageHasMore, lastHasMore, anyHasMore] = [false, false, false];
  const records = recordVisitor(3, (members, line) => {
    keys += 1;
    onRecord(members, line);
  });
  const isOfRecords = (name: string | undefined, line: number): boolean => {
    if (name === recordsName) return true;
    if (name !== undefined && (name === moreName || otherNames.includes(name))) return false;
    const found = name === undefined ? 'an array' : quote(name);
    throw new BadInput(line, `${found} does not belong in a list of keys; ${listing.remedy}`);
  };
  const visitor: Visitor = {
    depth: records.depth,
    value(path, source, line) {
      if (isOfRecords(path[0], line)) records.value(path, source, line);
      else if (path[0] === moreName) pageHasMore = source !== 'false' && source !== 'null';
      else if (path[0] === 'count') announced = Math.max(announced, Number(textOfJson(source)));
    },
    closed(path, isArray, line) {
      if (path.length === 0 && !isArray) {
        [lastHasMore, anyHasMore, pageHasMore] = [pageHasMore, anyHasMore || pageHasMore, false];
      } else if (isOfRecords(path[0], line)) records.closed(path, isArray, line);
      else if (path[0] === 'folders' && path.length === 2) folders += 1;
    },
    takeElement: (path, source, line) => path[0] === recordsName && records.takeElement(path, source, line),
  };
  return readerOf(visitor, () => [
    ...((announced > 0 ? anyHasMore && announced > keys : lastHasMore) ? [listing.incomplete] : []),
    ...(folders > 0 ? [`left out ${pluralize(folders, 'folder')}, whose keys the listing does not hold`] : []),
  ]);
}

/**
 * One record per line. `JSON.parse` reads the usual line several times faster than the walker, which reads and explains
 * the rest.
 */
export function linesReader(onRecord: OnRecord): RecordReader {
  const walker = new JsonWalker(recordVisitor(1, onRecord));
  let rest = '';
  let line = 0;
  const readLine = (text: string): void => {
    line += 1;
    const members = plainMembers(text);
    if (members !== undefined) return onRecord(members, line);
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
      return { warnings: [], omissions: [] };
    },
  };
}

/**
 * Reads a record with `JSON.parse`, if that loses nothing: the key and value are strings, the other members are simple,
 * and no name comes twice.
 */
function plainMembers(text: string): Members | undefined {
  let record: Record<string, unknown> | null;
  try {
    record = text.startsWith('{') ? (JSON.parse(text) as Record<string, unknown>) : null;
  } catch {
    return undefined;
  }
  if (typeof record?.['key'] !== 'string' || typeof record['value'] !== 'string') return undefined;
  const names = Object.keys(record);
  for (const name of names) {
    if (Number.isSafeInteger(record[name])) record[name] = String(record[name]);
    else if (typeof record[name] !== 'string') return undefined;
  }
  return text.match(/(?<!\\)"\s*:/g)?.length === names.length ? (record as Members) : undefined;
}

function memberOf(source: string): string | null {
  return source === 'null' ? null : textOfJson(source);
}

const MEMBERS_MAX = 1000;
/** A record of this length cannot have too many members. */
const SHORT_RECORD_LENGTH = 4 * MEMBERS_MAX;
/** Matches the numbers that `JSON.parse` may turn into integers with other digits, such as 1e3. */
const RESPELLED_NUMBER = /:\s*(?:-0|-?\d+[.eE])/;

/** Collects the objects whose members are at `depth`. */
function recordVisitor(depth: number, onRecord: OnRecord): Required<Visitor> {
  const members = new Map<string, string | null>();
  let length = 0;
  const notRecord = (line: number): BadInput => new BadInput(line, 'expected an object with "key" and "value"');
  return {
    depth,
    value(path, source, line) {
      const name = path[depth - 1];
      if (name === undefined) throw notRecord(line);
      // The last value of a member counts, as in `JSON.parse`. A second key shows that two records have run together.
      if (name === 'key' && members.has(name) && members.get(name) !== memberOf(source))
        throw new BadInput(line, 'the record has "key" twice');
      length += name.length + source.length;
      if (members.size === MEMBERS_MAX || length > ENTRY_TEXT_MAX) throw new BadInput(line, 'the record is too large');
      members.set(name, memberOf(source));
    },
    closed(path, isArray, line) {
      if (path.length !== depth - 1) return;
      if (isArray) throw notRecord(line);
      onRecord(Object.fromEntries(members), line);
      members.clear();
      length = 0;
    },
    takeElement(_path, source, line) {
      if (source.length > SHORT_RECORD_LENGTH || RESPELLED_NUMBER.test(source)) return false;
      const plain = plainMembers(source);
      if (plain !== undefined) onRecord(plain, line);
      return plain !== undefined;
    },
  };
}

function readerOf(visitor: Visitor, omissions: () => readonly string[] = () => []): RecordReader {
  const walker = new JsonWalker(visitor);
  return {
    write: (text) => walker.write(text),
    end() {
      walker.end();
      return { warnings: [], omissions: omissions() };
    },
  };
}
