/** The gets of one client's turn for one group, as bytes: they share a request, the proof that the state is fresh enough, and a reply. */
import type { Arena } from '../arena.ts';
import { Reader, Writer } from '../codec.ts';
import { COMMANDS_PER_REQUEST_MAX, FRAME_BYTES_MAX } from '../limits.ts';
import type { Query } from './queries.ts';
import { readQuery, writeQuery } from './queries.ts';

/** Made by {@link encodeGets} or {@link readQueries}, and so known to decode. */
export interface GetBlock {
  readonly type: 'gets';
  /** How many keys it has, one at least. */
  readonly length: number;
  /** Of each its length, then the key. */
  readonly bytes: Uint8Array;
}

/** What a key takes of a block at most. */
export function getBytes(key: Uint8Array): number {
  return 2 + key.length;
}

export function encodeGets(keys: readonly Uint8Array[], arena?: Arena): GetBlock {
  const writer = new Writer();
  for (const key of keys) writer.uint(key.length).part(key, 0, key.length);
  return { type: 'gets', length: keys.length, bytes: writer.finish(arena) };
}

/** Goes through a block: it tells where one key after the other stands. */
export class GetCursor {
  keyStart = 0;
  keyEnd = 0;
  readonly #reader: Reader;

  constructor({ bytes }: GetBlock) {
    this.#reader = new Reader(bytes);
  }

  /** Moves to the first key, or the next one; false behind the last. */
  next(): boolean {
    if (this.#reader.remaining === 0) return false;
    const length = this.#reader.skipBytes(FRAME_BYTES_MAX);
    this.keyEnd = this.#reader.offset;
    this.keyStart = this.keyEnd - length;
    return true;
  }

  /** Its key is a view of the block. */
  decode(): Query {
    return { type: 'get', key: this.#reader.since(this.keyStart) };
  }
}

/** The number of keys of a block comes first; 0 says that one query follows instead. */
export function writeQueries(writer: Writer, query: Query | GetBlock): void {
  if (query.type === 'gets') writer.uint(query.length).raw(query.bytes);
  else writeQuery(writer.uint(0), query);
}

/** A view. Throws DecodeError. */
export function readQueries(reader: Reader): Query | GetBlock {
  const length = reader.uint(COMMANDS_PER_REQUEST_MAX);
  if (length === 0) return readQuery(reader);
  const start = reader.offset;
  for (let place = 0; place < length; place += 1) reader.skipBytes(FRAME_BYTES_MAX);
  return { type: 'gets', length, bytes: reader.since(start) };
}
