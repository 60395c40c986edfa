/**
 * A batch of one client's gets for one group, in encoded form. The gets share one request, one freshness check and one
 * reply.
 */
import type { Arena } from '../encoding/arena.ts';
import { Reader, Writer } from '../encoding/codec.ts';
import { COMMANDS_PER_REQUEST_MAX, FRAME_BYTES_MAX } from '../settings/limits.ts';
import type { Query } from './queries.ts';
import { readQuery, writeQuery } from './queries.ts';

/** Encoded gets. Only {@link encodeGets} and {@link readQueries} create blocks, so a block always decodes. */
export interface GetBlock {
  readonly type: 'gets';
  /** The number of keys; at least 1. */
  readonly length: number;
  /** For each key, its length followed by its bytes. */
  readonly bytes: Uint8Array;
}

/** An upper bound on the bytes that a key takes in a block. */
export function getBytes(key: Uint8Array): number {
  return 2 + key.length;
}

export function encodeGets(keys: readonly Uint8Array[], arena?: Arena): GetBlock {
  const writer = new Writer();
  for (const key of keys) writer.uint(key.length).part(key, 0, key.length);
  return { type: 'gets', length: keys.length, bytes: writer.finish(arena) };
}

/** Iterates over a block, and gives the offsets of each key. */
export class GetCursor {
  keyStart = 0;
  keyEnd = 0;
  readonly #reader: Reader;

  constructor({ bytes }: GetBlock) {
    this.#reader = new Reader(bytes);
  }

  /** Advances to the next key, or at first to the first one. Returns false after the last. */
  next(): boolean {
    if (this.#reader.remaining === 0) return false;
    const length = this.#reader.skipBytes(FRAME_BYTES_MAX);
    this.keyEnd = this.#reader.offset;
    this.keyStart = this.keyEnd - length;
    return true;
  }

  /** Decodes the current get. Its key is a view of the block. */
  decode(): Query {
    return { type: 'get', key: this.#reader.since(this.keyStart) };
  }
}

/** Writes a block with its number of keys in front, or a single query with 0 in front. */
export function writeQueries(writer: Writer, query: Query | GetBlock): void {
  if (query.type === 'gets') writer.uint(query.length).raw(query.bytes);
  else writeQuery(writer.uint(0), query);
}

/** Reads a query or a block, as a view of the input. Throws a DecodeError if it is malformed. */
export function readQueries(reader: Reader): Query | GetBlock {
  const length = reader.uint(COMMANDS_PER_REQUEST_MAX);
  if (length === 0) return readQuery(reader);
  const start = reader.offset;
  for (let place = 0; place < length; place += 1) reader.skipBytes(FRAME_BYTES_MAX);
  return { type: 'gets', length, bytes: reader.since(start) };
}
