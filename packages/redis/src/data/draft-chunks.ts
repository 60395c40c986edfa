/**
 * Reads, writes and deletes the chunks of one draft.
 *
 * State: the number of chunks that it has written under each id. Invariant: a draft that repeats the writes of an
 * earlier attempt gives its chunks the same keys, so that they need not be staged again.
 */
import { KvorumError } from '@kvorum/common';
import { RESULT_BYTES_MAX, TEXT_BYTES_MAX, VALUE_BYTES_MAX, withMemoryRemedy } from '../limits.ts';
import type { Reference } from './chunks.ts';
import { chunkKeyOf, chunkNameOf, chunksOf, decodeReference } from './chunks.ts';
import type { Change, DraftHost } from './draft-host.ts';
import type { ChunkSource } from './long-text.ts';
import { LongText } from './long-text.ts';
import { queryOf } from './names.ts';

/** The limit on all fields of a stream's entry, so that a reply can hold them. */
export const ENTRY_BYTES_MAX = RESULT_BYTES_MAX - 2 * VALUE_BYTES_MAX;

type Host = Pick<DraftHost, 'reads' | 'fetch' | 'layout' | 'resultBytesMax' | 'staged'>;

export class DraftChunks implements ChunkSource {
  readonly #host: Host;
  readonly #changes: Change[];
  readonly #nonce: string;
  readonly #stagedIds: string[];
  readonly #counts = new Map<string, number>();
  /** The open texts by id and reference, because a leaf is decoded again for each range that includes it. */
  readonly #texts = new Map<string, LongText>();
  #writtenBytes = 0;

  /** `nonce` names the chunks, unless an earlier attempt has staged some. */
  constructor(host: Host, changes: Change[], nonce: string) {
    this.#host = host;
    this.#changes = changes;
    this.#nonce = host.staged?.nonce ?? nonce;
    this.#stagedIds = [...(host.staged?.newIds ?? [])];
  }

  /** Returns the next unused id under which an earlier attempt has staged chunks. */
  takeStagedId(): string | undefined {
    return this.#stagedIds.shift();
  }

  open(id: string, reference: string): LongText {
    const text = this.#texts.get(id + reference) ?? new LongText(id, decodeReference(reference) ?? lacksChunks(), this);
    this.#texts.set(id + reference, text);
    return text;
  }

  read(keys: readonly string[]): string[] {
    const { reads } = this.#host;
    const queries = keys.map((key) => queryOf('chunk', key));
    const missing = queries.filter((query) => !reads.has(query));
    if (missing.length > 0) this.#host.fetch(missing);
    return queries.map((query) => reads.get(query)?.value ?? lacksChunks());
  }

  /** Writes a new text, or the changed chunks of a stored one. Throws `too-large`. */
  write(id: string, text: string | LongText): Reference {
    const { length } = text;
    if (length > ENTRY_BYTES_MAX)
      throw new KvorumError(
        'too-large',
        `an entry would have ${length} bytes, the limit is ${ENTRY_BYTES_MAX}; split it`,
        { reason: 'value-size' },
      );
    if (typeof text === 'string') return { length, names: chunksOf(text).map((chunk) => this.#put(id, chunk)) };
    const names = [...text.reference.names];
    this.delete(text.keys.filter((_, index) => text.changed.has(index)));
    for (const [index, chunk] of text.changed) names[index] = this.#put(id, chunk);
    return { length, names };
  }

  delete(keys: readonly string[]): void {
    for (const key of keys) this.#changes.push({ type: 'delete', key });
  }

  #put(id: string, value: string): string {
    const bytesMax = Math.max(this.#host.resultBytesMax, TEXT_BYTES_MAX);
    this.#writtenBytes += value.length;
    if (this.#writtenBytes > bytesMax) {
      const refusal = `the request writes more than ${bytesMax} bytes of long values; split it`;
      throw new KvorumError('too-large', withMemoryRemedy(refusal, bytesMax), { reason: 'request-size' });
    }
    const ordinal = this.#counts.get(id) ?? 0;
    this.#counts.set(id, ordinal + 1);
    const name = chunkNameOf(this.#nonce, ordinal);
    this.#changes.push({ type: 'put', key: chunkKeyOf(id, name), value, ttl: 'none' });
    return name;
  }
}

/** A concurrent change has the same effect. The transaction then finds that the head has changed, and starts again. */
function lacksChunks(): never {
  throw new KvorumError('bad-request', 'the value lacks some of its chunks; complete its import, or delete it');
}
