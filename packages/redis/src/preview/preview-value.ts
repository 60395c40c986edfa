/**
 * Reads a part of a Redis value without a gateway. Stateless.
 *
 * Invariant: all members of a preview belong to one head. The decoder is synchronous, so it runs again after each round
 * of reads.
 */
import { KvorumError } from '@kvorum/common';
import type { Stored } from '../data/draft-host.ts';
import type { LongText } from '../data/long-text.ts';
import { parseQuery } from '../data/names.ts';
import { headKeyOf, STAMP_BYTES } from '../data/pages.ts';
import type { Value, ValueType } from '../data/value.ts';
import { decodeLink, decodeValue, sizeOf, typeOf } from '../data/value.ts';
import { Writes } from '../data/writes.ts';
import type { MemberPage, Position } from './members.ts';
import { memberOfString, membersOf } from './members.ts';

const ATTEMPTS_MAX = 10;
/** Bounds the decoded pages. Only a forged tree reaches it. */
const RESULT_BYTES_MAX = 8 * 1024 * 1024;
/** Only writes depend on the layout. */
const ANY_LAYOUT = { routing: 'tag', partitions: 1 } as const;

/** Returns the stored value of a key; undefined if it is absent, or a page that the caller may not read. */
export type ReadStored = (key: string) => Promise<string | undefined>;

export interface PageQuery extends Position {
  readonly count: number;
}

export interface Preview extends MemberPage {
  readonly type: ValueType;
  /** The number of members, or a string's length in bytes. */
  readonly size: number;
}

/** Returns undefined if the key is absent, or holds a void link. */
export async function previewValue(key: string, query: PageQuery, read: ReadStored): Promise<Preview | undefined> {
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
    const stored = await read(key);
    if (stored === undefined) return undefined;
    const link = decodeLink(stored);
    if (link === undefined) return previewOf(decodeValue(stored), query);
    const head = await read(headKeyOf(link.id));
    // A write may have replaced the link since it was read.
    if (head === undefined && (await read(key)) !== stored) continue;
    if (head === undefined) return undefined;
    try {
      return await withPages(read, (pages) => {
        const value = pages.open(link, key, head);
        return value && previewOf(value, query);
      });
    } catch (error) {
      const lacksPage = error instanceof KvorumError && error.code === 'bad-request';
      if (!lacksPage || (await read(headKeyOf(link.id))) === head) throw error;
    }
  }
  throw new KvorumError('unavailable', `these members changed during each of ${ATTEMPTS_MAX} reads; try again`);
}

function previewOf(value: Value | LongText, { count, ...position }: PageQuery): Preview {
  const type = typeOf(value);
  if (typeof value === 'string' || value.type === 'string')
    return { type, size: value.length, rank: 0, members: count === 0 ? [] : [memberOfString(value)] };
  return { type, size: sizeOf(value), ...(count === 0 ? { rank: 0, members: [] } : membersOf(value, position, count)) };
}

/** Runs `decode` until it has all the pages and chunks that it asks for. */
async function withPages<Result>(read: ReadStored, decode: (pages: Writes) => Result): Promise<Result> {
  const reads = new Map<string, Stored | undefined>();
  for (;;) {
    const missing: string[] = [];
    const fetch = (queries: readonly string[]): never => {
      missing.push(...queries);
      throw new Error('the decoder needs further pages');
    };
    const pageCache = new Map<string, string>();
    try {
      return decode(new Writes({ reads, fetch, pageCache, layout: ANY_LAYOUT, resultBytesMax: RESULT_BYTES_MAX }));
    } catch (error) {
      if (missing.length === 0) throw error;
    }
    await Promise.all(missing.map(async (query) => reads.set(query, await answer(query, read))));
  }
}

/** Answers the query for a chunk, or for a page with a certain stamp. */
async function answer(query: string, read: ReadStored): Promise<Stored | undefined> {
  const [kind, argument = ''] = parseQuery(query) ?? [];
  const stamp = kind === 'page' ? argument.slice(0, STAMP_BYTES) : '';
  const value = await read(argument.slice(stamp.length));
  return value?.startsWith(stamp) === true ? { value, version: 0, expiresInMs: undefined } : undefined;
}
