/**
 * Detects from the start of an input what holds its records: a table, JSON Lines, an array, a listing, or one object.
 */
import type { InputOptions } from './options.ts';
import { JsonScan } from '../text/json-word.ts';
import { Base64Evidence, isEncodedText } from './base64-evidence.ts';
import { countLineEnds } from './decode-text.ts';
import type { OnRecord, RecordReader } from './entry.ts';
import { BadInput, optionalFields, quote } from './entry.ts';
import { checkIsPlainJson, checkIsTable } from './foreign-text.ts';
import type { Listing } from './json-readers.ts';
import {
  arrayReader,
  etcdListing,
  httpListing,
  linesReader,
  listingReader,
  mgetListing,
  objectReader,
  recordsReader,
} from './json-readers.ts';
import type { RecordOrigin } from './record-decoder.ts';
import { BOOKKEEPING, KEY_NAMES, toolOf, VALUE_NAMES } from './record-kinds.ts';
import { findLayout } from './table-layout.ts';
import { tableReader } from './table-reader.ts';

export interface Choice extends RecordOrigin {
  readonly open: (onRecord: OnRecord) => RecordReader;
  readonly warnings?: readonly string[];
}

type JsonObject = Readonly<Record<string, unknown>>;

/**
 * Matches the start of JSON. An object begins with a name, so "{tag}key,value" is a table, and so is a text under the
 * title "[2024] Prices".
 */
const JSON_START =
  /^(?!\s*\[[\w :./-]+\]\s*\S)\s*(?:\/\/.*[\r\n]\s*)*(?:\/\*[^]{0,999}?\*\/\s*)?(?:\{\s*(?:["'“}/]|\w+\s*:\s|$)|\[\s*(?:[{["/\d-]|true|false|null|\]\s*$|$))/;
const TEXT_BEFORE_JSON = /^\s*([^,;|\t\r\n]{1,999})[\r\n]\s*(?:\[\s*)?\{\s*"/;
/** The first member of an object that is not a scalar of a listing. Members may come in any order. */
const LISTING_START =
  /^\s*\{\s*(?:"(?:count|more|next|command)"\s*:\s*"?[\w-]+"?\s*,\s*)*"(header|kvs|entries|results)"\s*:\s*(?:\[\s*)?/;
const ETCD_HEADER = /^\s*\{\s*"header"\s*:\s*\{\s*"(?:cluster_id|clusterId|member_id|raft_term)"/;
const EMPTY_LISTING = /^\s*\{\s*"entries"\s*:\s*\[\s*\]\s*(?:\}|,\s*"(?:folders|next)")/;
/**
 * Matches the start of Consul's export. Consul indents with tabs, unlike the filters that could have decoded its
 * values.
 */
const CONSUL_EXPORT = /^\[\r?\n\t\{\r?\n\t\t"key": .*\r?\n\t\t"flags": /;
const CONSUL_VALUE = /(?<=^\t\t"value": ").+(?=",?$)/gm;
const KEY_COMMANDS: readonly unknown[] = ['get', 'scan', 'keys', 'put', 'cas', 'history', 'watch'];
const RECORD_MEMBERS = new Set([...KEY_NAMES, ...VALUE_NAMES, ...BOOKKEEPING, ...optionalFields]);

/** Chooses the reader for an input that begins with `head`. Throws a BadInput. */
export function chooseReader(head: string, options: InputOptions): Choice {
  const { format, keyColumn, valueColumn, noHeader } = options;
  const hasColumns = noHeader === true || keyColumn !== undefined || valueColumn !== undefined;
  const isJson = format === 'json' || format === 'jsonl';
  if (format !== 'csv' && format !== 'tsv' && (isJson || (!hasColumns && JSON_START.test(head))))
    return chooseJson(head, options);
  const isDescribed = hasColumns || format === 'csv' || format === 'tsv';
  const warnings = checkIsTable(head, isDescribed);
  const stray = format === 'csv' || format === 'tsv' ? undefined : TEXT_BEFORE_JSON.exec(head.slice(0, 2000))?.[1];
  if (stray !== undefined)
    throw new BadInput(lineAt(head, head.indexOf(stray)), `${quote(stray)} is not JSON; delete this line`);
  const layout = findLayout(head, options);
  const plain = layout.delimiter === '\t' ? 'tsv' : 'csv';
  return { known: format, plain, warnings, open: (onRecord) => tableReader(layout, head, options, onRecord) };
}

function chooseJson(head: string, { format }: InputOptions): Choice {
  const start = head.indexOf('{');
  const { object: first, end } = objectAt(head, start);
  const listing = listingOf(head, first);
  if (listing !== undefined) {
    if (listing === etcdListing && format !== undefined && format !== 'etcd')
      throw new BadInput(undefined, 'it is the output of etcd; give --format etcd to decode it');
    const known = listing === etcdListing ? 'etcd' : (format ?? 'json');
    return { known, plain: 'json', open: (onRecord) => listingReader(listing, onRecord) };
  }
  // The reader will name the line of a syntax error.
  const isInvalid = first === undefined && end > start;
  const isPlain = format !== 'json' && !isInvalid && !KEY_NAMES.some((name) => name in (first ?? {}));
  const warnings = isPlain ? checkIsPlainJson(head) : [];
  if (/^\s*\[/.test(head)) {
    const known = format ?? (isConsulExport(head, first) ? 'consul' : undefined);
    return { known, plain: 'json', container: 'array', warnings, open: arrayReader };
  }
  if (format !== 'jsonl' && !hasRecords(head, first, end, format))
    return { known: format, plain: 'json', warnings, open: objectReader };
  if (/^\s*\{\s*[\r\n]/.test(head)) return { known: format, plain: 'jsonl', warnings, open: recordsReader };
  return { known: format, plain: 'jsonl', container: 'lines', warnings, open: linesReader };
}

/** Whether the input has the layout of Consul's export, as an application's records may, and also its base64. */
function isConsulExport(head: string, first: JsonObject = {}): boolean {
  if (!CONSUL_EXPORT.test(head)) return false;
  const values = new Base64Evidence();
  for (const [value] of head.matchAll(CONSUL_VALUE)) {
    // Consul pads its values, but an edited file may lack the padding.
    const padded = value.padEnd(4 * Math.ceil(value.length / 4), '=');
    values.add(isEncodedText(padded) ? padded : value);
  }
  // An export with a few damaged values counts too, so that the decoder names their lines.
  if (values.isMostlyEncodedText) return true;
  return values.example !== undefined && values.isAllValid && toolOf(first) === 'consul';
}

/** Returns the kind of listing that the input is, if any. An object with further members is a map of keys instead. */
function listingOf(head: string, whole: JsonObject | undefined): Listing | undefined {
  const listing = resembledListing(head);
  if (listing === undefined || ETCD_HEADER.test(head)) return listing;
  const { recordsName, moreName, otherNames } = listing;
  const names = [recordsName, moreName, ...otherNames];
  return Object.keys(whole ?? {}).every((name) => names.includes(name)) ? listing : undefined;
}

function resembledListing(head: string): Listing | undefined {
  const start = LISTING_START.exec(head);
  if (start === null) return undefined;
  const first = (head[start[0].length] === '{' ? objectAt(head, start[0].length).object : undefined) ?? {};
  const has = (...names: string[]): boolean => names.some((name) => name in first);
  switch (start[1]) {
    case 'header':
      return has('cluster_id', 'clusterId', 'member_id', 'revision', 'raft_term') ? etcdListing : undefined;
    case 'kvs':
      return toolOf(first) === 'etcd' || isEncodedText(String(first['key'])) ? etcdListing : undefined;
    case 'entries':
      return (has('key', 'keyBase64') && has('version')) || EMPTY_LISTING.test(head) ? httpListing : undefined;
    default:
      return start[0].includes('"mget"') ? mgetListing : undefined;
  }
}

/** Whether the text is a series of records, as opposed to one object whose members are keys. `first` ends at `end`. */
function hasRecords(head: string, first: JsonObject | undefined, end: number, format: InputOptions['format']): boolean {
  // The reader will refuse the comment.
  if (/^\s*\//.test(head)) return false;
  // The reader will explain what is wrong, or the object is too large to be a record.
  if (first === undefined) return format !== 'json' && /^\s*\{ ?"(?:key|command)"\s*:/.test(head);
  const hasKey = KEY_NAMES.some((name) => name in first);
  const hasValue = VALUE_NAMES.some((name) => name in first);
  const tool = hasKey ? toolOf(first) : undefined;
  if (/^\s*\{/.test(head.slice(end)) || tool === 'etcd' || (tool !== undefined && hasValue)) return true;
  if (format === 'json') return false;
  const names = Object.keys(first);
  const isResult = KEY_COMMANDS.includes(first['command']) && ('version' in first || 'found' in first);
  if (hasKey && (format !== undefined || isResult)) return true;
  if (names.length === 1 && Object.hasOwn(Object(first['error']) as object, 'outcome')) return true;
  if (!hasKey || !hasValue) return false;
  const other = names.find((name) => !RECORD_MEMBERS.has(name));
  // For base64 the decoder gives the better advice.
  if (other === undefined || VALUE_NAMES.some((name) => isEncodedText(String(first[name])))) return true;
  if (!('key' in first && 'value' in first)) return false;
  const remedy = 'give --format jsonl if it is one record, or --format json if each member is a key';
  throw new BadInput(
    lineAt(head, head.indexOf('{')),
    `an object with "key", "value" and ${quote(other)} is ambiguous; ${remedy}`,
  );
}

function objectAt(head: string, start: number): { readonly object?: JsonObject; readonly end: number } {
  const end = (start === -1 ? undefined : new JsonScan().end(head, start)) ?? start;
  try {
    return { object: JSON.parse(head.slice(start, end)) as JsonObject, end };
  } catch {
    return { end };
  }
}

function lineAt(head: string, offset: number): number {
  return 1 + countLineEnds(head.slice(0, offset));
}
