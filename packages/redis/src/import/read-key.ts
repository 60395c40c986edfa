/** Reads a key of a Redis server in pieces, with commands that change nothing. Stateless. */
import { encodeId, formatId, parseId } from '../commands/stream-ids.ts';
import { Dictionary } from '../data/dictionary.ts';
import { encodeItems } from '../data/items.ts';
import { readDouble } from '../data/numbers.ts';
import { encodeScore, SortedSet } from '../data/sorted-set.ts';
import { streamOf } from '../data/stream.ts';
import type { Entry } from '../data/tree.ts';
import { bytesOfEntry, nodeOf, Tree } from '../data/tree.ts';
import type { Collection, ValueType } from '../data/value.ts';
import { encodeValue } from '../data/value.ts';
import { VALUE_BYTES_MAX } from '../limits.ts';
import { inPairs } from '../resp/encode-reply.ts';
import type { Content, Sorter } from './content.ts';
import { checkSize, digestOf, digestOfValue, LeftOut } from './content.ts';

/** Sends a command to one database, and resolves with its RESP2 reply. An error reply rejects with a `Refusal`. */
export type Call = <Reply>(command: string, ...words: (string | number)[]) => Promise<Reply>;

export class Refusal extends Error {}

export interface Description {
  readonly name: string;
  readonly type: ValueType;
  readonly length: number;
  /** An estimate of the memory that the whole value takes here. */
  readonly bytes: number;
  /** The times of `Date.now` between which the key expires. Both are Infinity without a TTL. */
  readonly expiryMs: readonly [earliest: number, latest: number];
  readonly lastId: bigint;
  /** Whether the key is a stream with consumer groups; undefined if the server does not tell. */
  readonly hasConsumerGroups: boolean | undefined;
}

const lengthCommands = { string: 'strlen', hash: 'hlen', set: 'scard', zset: 'zcard', list: 'llen', stream: 'xlen' };
const PIECE_ELEMENTS_MAX = 1000;
const PIECE_BYTES = 1024 * 1024;
const ELEMENT_OVERHEAD_BYTES = 64;
/** The assumed size of an element at a server that refuses MEMORY USAGE. */
const UNKNOWN_ELEMENT_BYTES = 16 * 1024;
const RANK_DIGITS = 8;

/** Swallows a refusal and rethrows other errors, for the commands that a hosted server may lack. */
export function unlessRefused(error: unknown): undefined {
  if (!(error instanceof Refusal)) throw error;
}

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

async function describeStream(call: Call, name: string): Promise<Pick<Description, 'lastId' | 'hasConsumerGroups'>> {
  const info = await call<string[]>('xinfo', 'stream', name).catch(unlessRefused);
  if (info === undefined) {
    const [last] = await call<[id: string][]>('xrevrange', name, '+', '-', 'count', 1);
    return { lastId: parseId(last?.[0] ?? '0'), hasConsumerGroups: undefined };
  }
  const { groups, 'last-generated-id': lastId = '0' } = Object.fromEntries(inPairs(info));
  return { lastId: parseId(lastId), hasConsumerGroups: Number(groups) > 0 };
}

/** Reads the key's content; undefined if the key is gone. The content can be read until `sorter` is closed. */
export async function readKey(
  call: Call,
  key: Description,
  sorter: Sorter,
  onProgress: (elements: number) => void,
): Promise<Content | undefined> {
  const { name, type } = key;
  if (type === 'string') return readString(call, key);
  // A small hash keeps the order of its fields.
  const unsorted: Entry[] = [];
  let [count, bytes] = [0, 0];
  for await (const piece of piecesOf(call, key)) {
    if (count > 0) onProgress(count);
    for (const entry of piece) {
      checkSize(bytesOfEntry(entry));
      if ((bytes += bytesOfEntry(entry)) <= VALUE_BYTES_MAX) unsorted.push(entry);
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
  const lastId = type === 'stream' ? encodeId(key.lastId) : '';
  const encoded = unsorted.length === count ? encodeValue(collectionOf(type, unsorted, lastId)) : undefined;
  const whole = encoded !== undefined && encoded.length <= VALUE_BYTES_MAX ? encoded : undefined;
  return { type, lastId, whole, read, digest: await digestOf(type, lastId, read()) };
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

async function readString(call: Call, { name, length }: Description): Promise<Content | undefined> {
  checkSize(length);
  const value = await call<string | null>('get', name);
  if (value === null) return undefined;
  const whole = encodeValue(value);
  checkSize(whole.length);
  return { type: 'string', lastId: '', whole, read: () => [], digest: await digestOfValue(value) };
}

/**
 * Yields the entries of a collection in pieces. A list or stream ends where it did at its description, so that a producer cannot
 * prolong the copy.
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

function collectionOf(type: Collection['type'], items: Entry[], lastId: string): Collection {
  if (type === 'list') return { type, entries: new Tree(nodeOf(0, items)) };
  if (type === 'stream') return streamOf(lastId, [new Tree(nodeOf(0, items))]);
  const fields = new Dictionary(new Map(items));
  return type === 'zset' ? new SortedSet(fields) : { type, fields };
}
