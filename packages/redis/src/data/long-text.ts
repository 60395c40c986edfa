/**
 * A stored text that lies in chunks: a long string, or the value of a long entry. It reads only the chunks that a
 * command looks at.
 *
 * State: the reference as it was read, and the chunks that have changed since.
 */
import type { Reference } from './chunks.ts';
import { CHUNK_BYTES, chunkKeyOf, chunksOf } from './chunks.ts';

export interface ChunkSource {
  /** Reads the chunks with these keys in one round. */
  read(keys: readonly string[]): string[];
}

export class LongText {
  readonly type = 'string';
  readonly id: string;
  readonly reference: Reference;
  /** The new text of the changed chunks, by index. */
  readonly changed = new Map<number, string>();
  length: number;
  readonly #source: ChunkSource;
  /** The whole text, once it was read. A request that names it many times then holds only one copy. */
  #whole: string | undefined;

  constructor(id: string, reference: Reference, source: ChunkSource) {
    this.id = id;
    this.reference = reference;
    this.length = reference.length;
    this.#source = source;
  }

  /** The keys of the stored chunks. */
  get keys(): string[] {
    return this.reference.names.map((name) => chunkKeyOf(this.id, name));
  }

  /** Like the method of a string, for offsets that are not negative. */
  slice(start = 0, end = this.length): string {
    const last = Math.min(end, this.length);
    if (start >= last) return '';
    if (this.#whole !== undefined) return this.#whole.slice(start, last);
    const indexes: number[] = [];
    for (let index = Math.floor(start / CHUNK_BYTES); index * CHUNK_BYTES < last; index += 1) indexes.push(index);
    const unchanged = indexes.filter((index) => !this.changed.has(index));
    const read = this.#source.read(
      unchanged.map((index) => chunkKeyOf(this.id, this.reference.names[index] as string)),
    );
    let text = '';
    for (const index of indexes) {
      const chunk = (this.changed.get(index) ?? read.shift()) as string;
      text += chunk.slice(Math.max(0, start - index * CHUNK_BYTES), last - index * CHUNK_BYTES);
    }
    if (text.length === this.length) this.#whole = text;
    return text;
  }

  /** Replaces the bytes from the offset on. Zero bytes fill a gap behind the end. */
  overwrite(offset: number, bytes: string): void {
    const first = Math.floor(Math.min(offset, this.length) / CHUNK_BYTES);
    const start = first * CHUNK_BYTES;
    const end = offset + bytes.length;
    const before = this.slice(start, offset).padEnd(offset - start, '\0');
    const after = this.slice(end, Math.ceil(end / CHUNK_BYTES) * CHUNK_BYTES);
    chunksOf(before + bytes + after).forEach((chunk, at) => this.changed.set(first + at, chunk));
    this.length = Math.max(this.length, end);
    this.#whole = undefined;
  }
}

/** Returns the text with these bytes from the offset on. A long text changes in place. */
export function overwritten(text: string | LongText, offset: number, bytes: string): string | LongText {
  // A slice would copy a string that grows by many appends each time.
  if (typeof text === 'string' && offset === text.length) return text + bytes;
  if (typeof text === 'string')
    return text.slice(0, offset).padEnd(offset, '\0') + bytes + text.slice(offset + bytes.length);
  if (bytes !== '') text.overwrite(offset, bytes);
  return text;
}
