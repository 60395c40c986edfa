/** The commands on streams, without consumer groups. */
import type { Draft } from '../data/draft.ts';
import { requireHiddenKeys } from '../data/draft-host.ts';
import { encodeItems, parseItems } from '../data/items.ts';
import { parseInteger } from '../data/numbers.ts';
import type { Entry, Tree } from '../data/tree.ts';
import type { Reply } from '../resp/reply.ts';
import { arityError, fail, NO_ARRAY, syntaxError } from '../resp/reply.ts';
import type { Arguments, Command, Commands } from './command.ts';
import { reading, writing } from './command.ts';
import { decodeId, encodeId, formatId, ID_MAX, parseId, SEQUENCE_MAX } from './stream-ids.ts';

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

const entriesAt = (draft: Draft, key: string): Tree => draft.collection(key, 'stream').entries;

export const streamCommands: Commands = {
  xadd: writing(-5, add),
  xtrim: writing(-4, (draft, [key, ...words]) => {
    const trimming = parseTrimming(words, false);
    const stream = draft.get(key, 'stream');
    const removed = stream === undefined ? 0 : trim(stream.entries, trimming);
    if (stream !== undefined && removed > 0) draft.save(key, stream);
    return removed;
  }),
  xdel: writing(-3, (draft, [key, ...given]) => {
    const stream = draft.get(key, 'stream');
    if (stream === undefined) return 0;
    const ids = given.map((text) => encodeId(parseId(text)));
    stream.entries.prefetch(ids);
    const removed = ids.filter((id) => stream.entries.delete(id)).length;
    if (removed > 0) draft.save(key, stream);
    return removed;
  }),
  xlen: reading(2, (draft, [key]) => entriesAt(draft, key).size),
  xrange: range(false),
  xrevrange: range(true),
  xread: {
    ...reading(-4, read, streamsOf),
    wait: (args) => {
      const { names, timeoutMs } = parseRead(args);
      return timeoutMs === undefined ? undefined : { type: 'stream', names, timeoutMs };
    },
  },
};

function parseTrimming(words: readonly string[], isAdd: boolean): Trimming {
  const trimming: Trimming = { mayCreate: true, rest: [] };
  for (let at = 0; at < words.length && trimming.rest.length === 0; at += 1) {
    const [word, hasMore] = [words[at]?.toLowerCase(), at + 1 < words.length];
    if ((word === 'maxlen' || word === 'minid') && hasMore) {
      if (trimming.excess) fail('ERR syntax error, MAXLEN and MINID options at the same time are not compatible');
      if (at + 2 < words.length && /^[~=]$/.test(words[at + 1] as string))
        trimming.isApproximate = words[(at += 1)] === '~';
      trimming.excess = parseThreshold(word, words[(at += 1)] as string);
    } else if (word === 'limit' && hasMore) {
      if ((trimming.limit = parseInteger(words[(at += 1)] as string)) < 0) fail('ERR The LIMIT argument must be >= 0.');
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

function trim(entries: Tree, { excess, isApproximate, limit = TRIM_STEP * TRIM_STEP }: Trimming): number {
  let count = excess?.(entries) ?? 0;
  if (isApproximate) {
    count = Math.min(count, limit || Infinity);
    if (count > TRIM_STEP) count = Math.max(TRIM_STEP, entries.endWithin(0, count, TRIM_BYTES));
    if (count < entries.size) count -= count % TRIM_STEP;
  }
  entries.deleteRanks(0, count);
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
  requireHiddenKeys(draft.host.layout, 'a stream');
  if (draft.get(key, 'stream') === undefined && !trimming.mayCreate) return null;
  const stream = draft.collection(key, 'stream');
  const lastId = decodeId(stream.lastId);
  if (lastId === ID_MAX) fail('ERR The stream has exhausted the last possible ID, unable to add more items');
  const id = parseNewId(given)(lastId, draft.host.nowMs);
  if (id <= lastId) fail('ERR The ID specified in XADD is equal or smaller than the target stream top item');
  stream.entries.put((stream.lastId = encodeId(id)), encodeItems(fields));
  trim(stream.entries, trimming);
  draft.save(key, stream);
  return formatId(id);
}

function entryReply([id, fields]: Entry): Reply {
  return [formatId(decodeId(id)), parseItems(fields) ?? []];
}

function rankAfter(entries: Tree, id: bigint): number {
  return id === ID_MAX ? entries.size : entries.rankOf(encodeId(id + 1n));
}

function parseBound(text: string, isEnd: boolean): bigint {
  if (text === '-' || text === '+') return text === '-' ? 0n : ID_MAX;
  const isExclusive = text.length > 1 && text.startsWith('(');
  const id = parseId(text.slice(Number(isExclusive)), isEnd ? SEQUENCE_MAX : 0n);
  if (!isExclusive) return id;
  if (id === (isEnd ? 0n : ID_MAX)) fail(`ERR invalid ${isEnd ? 'end' : 'start'} ID for the interval`);
  return isEnd ? id - 1n : id + 1n;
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

function streamsOf(args: Arguments): string[] {
  const rest = args.slice(args.findIndex((word) => word.toLowerCase() === 'streams') + 1 || args.length);
  return rest.slice(0, rest.length >> 1);
}

function parseRead(args: Arguments): { names: string[]; ids: string[]; count: number; timeoutMs: number | undefined } {
  let [count, timeoutMs] = [0, undefined as number | undefined];
  for (let at = 0; at + 1 < args.length; at += 2) {
    const [word, value] = [args[at]?.toLowerCase(), args[at + 1] as string];
    if (word === 'count') count = Math.max(0, parseInteger(value));
    else if (word === 'block') {
      timeoutMs = parseInteger(value, 'ERR timeout is not an integer or out of range') || Infinity;
      if (timeoutMs < 0) fail('ERR timeout is negative');
    } else if (word === 'streams') {
      const rest = args.slice(at + 1);
      if (rest.length % 2 !== 0)
        fail("ERR Unbalanced XREAD list of streams: for each stream key an ID or '$' must be specified.");
      return { names: rest.slice(0, rest.length / 2), ids: rest.slice(rest.length / 2), count, timeoutMs };
    } else syntaxError();
  }
  return syntaxError();
}

function read(draft: Draft, args: Arguments): Reply {
  const { names, ids, count } = parseRead(args);
  const streams = names.map((name, at) => {
    const [entries, id] = [entriesAt(draft, name), ids[at] as string];
    if (id === '>') fail("ERR the ID '>' needs a consumer group, and XREADGROUP is unsupported in Kvorum");
    return { name, entries, after: id === '$' ? ID_MAX : parseId(id) };
  });
  const items = streams.flatMap(({ name, entries, after }) => {
    const start = rankAfter(entries, after);
    const end = start + (count || Infinity);
    return start === entries.size ? [] : [name, entries.slice(start, end).map(entryReply)];
  });
  return items.length === 0 ? NO_ARRAY : { type: 'paired-map', items };
}
