/** Reads a key of a Redis server in pieces, with commands that change nothing. Stateless. */
import { encodeId, formatId, parseId } from '../commands/stream-ids.ts';
import { Dictionary } from '../data/dictionary.ts';
import { ENTRY_BYTES_MAX } from '../data/draft-chunks.ts';
import { encodeItems, parseItems } from '../data/items.ts';
import { readDouble } from '../data/numbers.ts';
import { encodeScore, SortedSet } from '../data/sorted-set.ts';
import type { StreamHeader } from '../data/stream.ts';
import { encodeStreamHeader, streamOf } from '../data/stream.ts';
import type { Entry } from '../data/tree.ts';
import { bytesOfEntry, nodeOf, Tree } from '../data/tree.ts';
import type { Collection, ValueType } from '../data/value.ts';
import { encodeValue } from '../data/value.ts';
import { TEXT_BYTES_MAX, VALUE_BYTES_MAX } from '../limits.ts';
import { inPairs } from '../resp/encode-reply.ts';
import type { Call } from './call.ts';
import { PIECE_BYTES, PIECE_ELEMENTS_MAX, unlessRefused } from './call.ts';
import type { Content, Parts, ReadTree, Sorter } from './content.ts';
import { checkSize, LeftOut, partsOfString } from './content.ts';
import { digestOf } from './digest.ts';
import { needsChunks } from './long-values.ts';
import { counterOf, readGroups } from './read-groups.ts';

export interface Description {
  readonly name: string;
  readonly type: ValueType;
  readonly length: number;
  /** An estimate of the memory that the whole value takes here. */
  readonly bytes: number;
  /** The times of `Date.now` between which the key expires. Both are Infinity without a TTL. */
  readonly expiryMs: readonly [earliest: number, latest: number];
  readonly lastId: bigint;
  /** A stream's header, if the server tells it. */
  readonly header?: StreamHeader;
  /** Whether the key is a stream with consumer groups; undefined if the server does not tell. */
  readonly hasConsumerGroups: boolean | undefined;
}

interface ReadOptions {
  readonly newSorter: () => Sorter;
  readonly onProgress: (elements: number) => void;
}

const lengthCommands = { string: 'strlen', hash: 'hlen', set: 'scard', zset: 'zcard', list: 'llen', stream: 'xlen' };
const ELEMENT_OVERHEAD_BYTES = 64;
/** The assumed size of an element at a server that refuses MEMORY USAGE. */
const UNKNOWN_ELEMENT_BYTES = 16 * 1024;
const RANK_DIGITS = 8;

/** Reads the key's type, size and expiry; undefined if the key is gone. */
export async function describeKey(call: Call, name: string): Promise<Description | undefined> {
  const askedMs = Date.now();
  const [type, ttl] = await Promise.all([call<ValueType | 'none'>('type', name), call<number>('pttl', name)]);
  if (type === 'none' || ttl === -2) return undefined;
  if (!Object.hasOwn(lengthCommands, type)) throw new LeftOut(`the type ${type} is not supported`);
  const ttlMs = ttl < 0 ? Infinity : ttl;
  const expiryMs = [askedMs + ttlMs, Date.now() + ttlMs] as const;
  const [length, usage, stream] = await Promise.all([
    call<number>(lengthCommands[type], name),
    type === 'string' ? 0 : call<number>('memory', 'usage', name, 'samples', PIECE_ELEMENTS_MAX).catch(unlessRefused),
    type === 'stream' ? describeStream(call, name) : { lastId: 0n, hasConsumerGroups: false },
  ]);
  const bytes =
    type === 'string' ? length : (usage ?? length * UNKNOWN_ELEMENT_BYTES) + length * ELEMENT_OVERHEAD_BYTES;
  return { name, type, length, bytes, expiryMs, ...stream };
}

async function describeStream(
  call: Call,
  name: string,
): Promise<Pick<Description, 'lastId' | 'header' | 'hasConsumerGroups'>> {
  const info = await call<string[]>('xinfo', 'stream', name).catch(unlessRefused);
  if (info === undefined) {
    const [last] = await call<[id: string][]>('xrevrange', name, '+', '-', 'count', 1);
    return { lastId: parseId(last?.[0] ?? '0'), hasConsumerGroups: undefined };
  }
  const fields = Object.fromEntries(inPairs(info));
  const lastId = parseId(fields['last-generated-id'] ?? '0');
  // Redis has these counters from 7.0 on.
  const { groups, length, 'entries-added': added = length, 'max-deleted-entry-id': maxDeletedId = '0' } = fields;
  const header = {
    lastId: encodeId(lastId),
    maxDeletedId: encodeId(parseId(maxDeletedId)),
    removedCount: counterOf(Number(added)) - counterOf(Number(length)),
  };
  return { lastId, header, hasConsumerGroups: Number(groups) > 0 };
}

/** Reads the key's content; undefined if the key is gone. The content can be read until its sorters are closed. */
export async function readKey(call: Call, key: Description, options: ReadOptions): Promise<Content | undefined> {
  const { newSorter, onProgress } = options;
  const { name, type } = key;
  if (type === 'string') return readString(call, key);
  const sorter = newSorter();
  let hasChunks = false;
  // A small hash keeps the order of its fields.
  const unsorted: Entry[] = [];
  let [count, bytes] = [0, 0];
  for await (const piece of piecesOf(call, key)) {
    if (count > 0) onProgress(count);
    for (const entry of piece) {
      if (needsChunks(entry)) {
        checkLongEntry(type, entry);
        hasChunks = true;
      }
      bytes += bytesOfEntry(entry);
      if (bytes <= VALUE_BYTES_MAX) unsorted.push(entry);
    }
    const ranked = ([, item]: Entry, at: number): Entry => [(count + at).toString(36).padStart(RANK_DIGITS), item];
    await sorter.add(type === 'list' ? piece.map(ranked) : piece);
    count += piece.length;
  }
  const mayBeGone = count === 0 || count !== key.length;
  if ((count === 0 && type !== 'stream') || (mayBeGone && (await call('type', name)) !== type)) return undefined;
  async function* read(): AsyncIterable<Entry[]> {
    for await (const block of sorter.read()) yield type === 'list' ? block.map(([, item]) => ['', item]) : block;
  }
  const groups = key.hasConsumerGroups ? await readGroups(call, name, read, newSorter) : [];
  const hasGroups = groups.length > 0;
  const lastId = type === 'stream' ? encodeId(key.lastId) : '';
  const header = key.header ? encodeStreamHeader(key.header, hasGroups) : lastId;
  const whole = unsorted.length === count ? await encodeWhole(type, header, unsorted, groups) : undefined;
  const parts: Parts = { type, header, trees: [read, ...groups] };
  return { ...parts, whole, hasGroups, hasChunks, digest: await digestOf(parts, 'server') };
}

/** The pages of SCAN or of one of its relatives. An item may come twice. */
export async function* scan(call: Call, count: number, command: string, ...name: string[]): AsyncIterable<string[]> {
  let cursor = '0';
  do {
    const page = await call<[string, string[]]>(command, ...name, cursor, 'count', count);
    cursor = page[0];
    yield page[1];
  } while (cursor !== '0');
}

async function readString(call: Call, key: Description): Promise<Content | undefined> {
  if (key.length > VALUE_BYTES_MAX) checkSize(key.length, TEXT_BYTES_MAX);
  const value = await call<string | null>('get', key.name);
  if (value === null) return undefined;
  const encoded = encodeValue(value);
  const hasChunks = encoded.length > VALUE_BYTES_MAX;
  if (hasChunks) checkSize(value.length, TEXT_BYTES_MAX);
  const parts = partsOfString(value);
  const digest = await digestOf(parts, 'server');
  return { ...parts, whole: hasChunks ? undefined : encoded, hasGroups: false, hasChunks, digest };
}

/** Throws unless chunks can hold an entry that no page can. They hold only values, not members or a hash's fields. */
function checkLongEntry(type: ValueType, [key, value]: Entry): void {
  if (type === 'set' || type === 'zset' || needsChunks([key, '']))
    throw new LeftOut(`a member or a field exceeds ${VALUE_BYTES_MAX} bytes with its page`);
  const texts = type === 'stream' ? (parseItems(value) ?? [value]) : [value];
  for (const { length } of texts) checkSize(length, TEXT_BYTES_MAX);
  checkSize(value.length, ENTRY_BYTES_MAX);
}

/**
 * Yields the entries of a collection in pieces. A list or stream ends where it did at its description, so that a
 * producer cannot prolong the copy.
 */
async function* piecesOf(call: Call, { name, type, length, bytes, lastId }: Description): AsyncIterable<Entry[]> {
  if (length === 0) return;
  const count = Math.min(PIECE_ELEMENTS_MAX, Math.ceil((PIECE_BYTES * length) / bytes));
  if (type === 'list')
    for (let at = 0; at < length; at += count)
      yield (await call<string[]>('lrange', name, at, at + count - 1)).map((item) => ['', item]);
  else if (type === 'stream')
    for (let next = 0n; next <= lastId;) {
      const entries = await call<[string, string[]][]>(
        'xrange',
        name,
        formatId(next),
        formatId(lastId),
        'count',
        count,
      );
      yield entries.map(([id, fields]) => [encodeId(parseId(id)), encodeItems(fields)]);
      next = parseId(entries.at(-1)?.[0] ?? formatId(lastId)) + 1n;
    }
  else if (type === 'hash') for await (const items of scan(call, count, 'hscan', name)) yield inPairs(items);
  else if (type === 'set')
    for await (const items of scan(call, count, 'sscan', name)) yield items.map((member) => [member, '']);
  else
    for await (const items of scan(call, count, 'zscan', name))
      yield inPairs(items).map(([member, score]) => [member, encodeScore(readDouble(score))]);
}

/** Encodes a collection as one value; undefined if it exceeds one. */
async function encodeWhole(
  type: Collection['type'],
  header: string,
  elements: Entry[],
  groups: readonly ReadTree[],
): Promise<string | undefined> {
  const lists = [elements];
  let bytes = 0;
  for (const read of groups) {
    const records: Entry[] = [];
    for await (const block of read())
      for (const record of block) {
        bytes += bytesOfEntry(record);
        if (bytes > VALUE_BYTES_MAX) return undefined;
        records.push(record);
      }
    lists.push(records);
  }
  const encoded = encodeValue(type === 'stream' ? streamOf(header, lists.map(treeOf)) : collectionOf(type, elements));
  return encoded.length <= VALUE_BYTES_MAX ? encoded : undefined;
}

function treeOf(entries: Entry[]): Tree {
  return new Tree(nodeOf(0, entries));
}

function collectionOf(type: Exclude<Collection['type'], 'stream'>, items: Entry[]): Collection {
  if (type === 'list') return { type, entries: treeOf(items) };
  const fields = new Dictionary(new Map(items));
  return type === 'zset' ? new SortedSet(fields) : { type, fields };
}
