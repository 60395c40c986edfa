/** The commands that add, remove and list the entries of a stream. */
import type { Draft } from '../data/draft.ts';
import { encodeItems, parseItems } from '../data/items.ts';
import { parseInteger } from '../data/numbers.ts';
import type { Stream } from '../data/stream.ts';
import type { Entry, Tree } from '../data/tree.ts';
import type { Reply } from '../resp/reply.ts';
import { arityError, fail, NO_ARRAY, syntaxError } from '../resp/reply.ts';
import type { Arguments, Command, Commands } from './command.ts';
import { reading, writing } from './command.ts';
import {
  decodeId,
  encodeId,
  formatId,
  formatStoredId,
  ID_MAX,
  parseBound,
  parseId,
  SEQUENCE_MAX,
} from './stream-ids.ts';

/** The entries in one step of an approximate trim. As in Redis, a trim takes at most a hundred steps. */
const TRIM_STEP = 100;
/** About the most that an approximate trim removes, because each freed page is an operation of the commit. */
const TRIM_BYTES = 2 * 1024 * 1024;

interface Trimming {
  /** Returns how many entries are too old or too many. */
  excess?: (entries: Tree) => number;
  isApproximate?: boolean;
  limit?: number;
  mayCreate: boolean;
  /** The words after the options. */
  rest: readonly string[];
}

export const streamCommands: Commands = {
  xadd: writing(-5, add),
  xtrim: writing(-4, (draft, [key, ...words]) => {
    const trimming = parseTrimming(words, false);
    const stream = draft.get(key, 'stream');
    const removed = stream === undefined ? 0 : trim(stream, trimming);
    if (stream !== undefined && removed > 0) draft.save(key, stream);
    return removed;
  }),
  xdel: writing(-3, (draft, [key, ...given]) => {
    const stream = draft.get(key, 'stream');
    if (stream === undefined) return 0;
    const ids = given.map((text) => encodeId(parseId(text)));
    stream.entries.prefetch(ids);
    const removed = ids.filter((id) => stream.entries.delete(id));
    stream.removedCount += BigInt(removed.length);
    for (const id of removed) if (id > stream.maxDeletedId) stream.maxDeletedId = id;
    if (removed.length > 0) draft.save(key, stream);
    return removed.length;
  }),
  xlen: reading(2, (draft, [key]) => draft.get(key, 'stream')?.entries.size ?? 0),
  xrange: range(false),
  xrevrange: range(true),
};

function parseTrimming(words: readonly string[], isAdd: boolean): Trimming {
  const trimming: Trimming = { mayCreate: true, rest: [] };
  for (let at = 0; at < words.length && trimming.rest.length === 0; at += 1) {
    const [word, hasMore] = [words[at]?.toLowerCase(), at + 1 < words.length];
    if ((word === 'maxlen' || word === 'minid') && hasMore) {
      if (trimming.excess) fail('ERR syntax error, MAXLEN and MINID options at the same time are not compatible');
      if (at + 2 < words.length && /^[~=]$/.test(words[at + 1] as string)) {
        at += 1;
        trimming.isApproximate = words[at] === '~';
      }
      at += 1;
      trimming.excess = parseThreshold(word, words[at] as string);
    } else if (word === 'limit' && hasMore) {
      at += 1;
      trimming.limit = parseInteger(words[at] as string);
      if (trimming.limit < 0) fail('ERR The LIMIT argument must be >= 0.');
    } else if (!isAdd) syntaxError();
    else if (word === 'nomkstream') trimming.mayCreate = false;
    else trimming.rest = words.slice(at);
  }
  if (trimming.rest[0] !== undefined) parseNewId(trimming.rest[0]);
  if (trimming.limit && trimming.excess === undefined)
    fail('ERR syntax error, LIMIT cannot be used without specifying a trimming strategy');
  if (!isAdd && trimming.excess === undefined) fail('ERR syntax error, XTRIM must be called with a trimming strategy');
  if (trimming.limit !== undefined && !trimming.isApproximate)
    fail('ERR syntax error, LIMIT cannot be used without the special ~ option');
  return trimming;
}

function parseThreshold(kind: string, text: string): (entries: Tree) => number {
  if (kind === 'minid') {
    const id = encodeId(parseId(text));
    return (entries) => entries.rankOf(id);
  }
  const length = parseInteger(text);
  return length < 0 ? fail('ERR The MAXLEN argument must be >= 0.') : ({ size }) => Math.max(0, size - length);
}

function trim(stream: Stream, { excess, isApproximate, limit = TRIM_STEP * TRIM_STEP }: Trimming): number {
  const { entries } = stream;
  let count = excess?.(entries) ?? 0;
  if (isApproximate) {
    count = Math.min(count, limit || Infinity);
    if (count > TRIM_STEP) count = Math.max(TRIM_STEP, entries.endWithin(0, count, TRIM_BYTES));
    if (count < entries.size) count -= count % TRIM_STEP;
  }
  entries.deleteRanks(0, count);
  stream.removedCount += BigInt(count);
  return count;
}

/** Returns the id of a new entry, given the last one and the time. It is too low if there is none. */
function parseNewId(text: string): (lastId: bigint, nowMs: number) => bigint {
  const higher = (a: bigint, b: bigint): bigint => (a > b ? a : b);
  if (text === '*') return (lastId, nowMs) => higher(lastId + 1n, BigInt(nowMs) << 64n);
  const id = parseId(text.replace(/^([^-]*)-\*$/, '$1'));
  if (!text.endsWith('*')) return () => id;
  return (lastId) => (lastId >= (id | SEQUENCE_MAX) ? 0n : higher(lastId + 1n, id));
}

function add(draft: Draft, [key, ...words]: Arguments): Reply {
  const trimming = parseTrimming(words, true);
  const [given = '', ...fields] = trimming.rest;
  if (fields.length < 2 || fields.length % 2 !== 0) arityError('xadd');
  if (!given.endsWith('*') && parseId(given) === 0n) fail('ERR The ID specified in XADD must be greater than 0-0');
  if (draft.get(key, 'stream') === undefined && !trimming.mayCreate) return null;
  const stream = draft.collection(key, 'stream');
  const lastId = decodeId(stream.lastId);
  if (lastId === ID_MAX) fail('ERR The stream has exhausted the last possible ID, unable to add more items');
  const id = parseNewId(given)(lastId, draft.host.nowMs);
  if (id <= lastId) fail('ERR The ID specified in XADD is equal or smaller than the target stream top item');
  stream.lastId = encodeId(id);
  stream.entries.put(stream.lastId, encodeItems(fields));
  trim(stream, trimming);
  draft.save(key, stream);
  return formatId(id);
}

/** Returns those of the entries that are in the stream, by id. */
export function findEntries({ entries }: Stream, ids: readonly string[]): Map<string, Entry> {
  const found = new Map<string, Entry>();
  entries.prefetch(ids);
  for (const id of new Set(ids)) {
    const fields = entries.get(id);
    if (fields !== undefined) found.set(id, [id, fields]);
  }
  return found;
}

export function entryReply([id, fields]: Entry): Reply {
  return [formatStoredId(id), parseItems(fields) ?? []];
}

function rankAfter(entries: Tree, id: bigint): number {
  return id === ID_MAX ? entries.size : entries.rankOf(encodeId(id + 1n));
}

function range(isReversed: boolean): Command {
  return reading(-4, (draft, [key, from, to, ...words]) => {
    const [min, max] = [parseBound(isReversed ? to : from, false), parseBound(isReversed ? from : to, true)];
    let count = Infinity;
    for (let at = 0; at < words.length; at += 2) {
      if (words[at]?.toLowerCase() !== 'count') syntaxError();
      count = Math.max(0, parseInteger(words[at + 1] ?? syntaxError()));
    }
    const entries = draft.get(key, 'stream')?.entries;
    if (entries === undefined || count === 0) return entries === undefined ? [] : NO_ARRAY;
    const [start, end] = [entries.rankOf(encodeId(min)), rankAfter(entries, max)];
    if (!isReversed) return entries.slice(start, Math.min(end, start + count)).map(entryReply);
    return Array.from(entries.slice(Math.max(start, end - count), end).reverse(), entryReply);
  });
}
