/**
 * Finds the links in a backup whose pages are not in it, as in those that a client of 0.3 took from servers of 0.4.
 *
 * State: the links and the heads seen so far, packed into buffers because a backup can have millions.
 * The pages of a collection lie in one partition, so a backup has all of them or none.
 */
import { bytesToMapKey, Reader, Writer } from '@kvorum/common';
import { ATTACHMENT_ID_BYTES, hiddenKinds, isOfKind, keyOfId, linkOf } from '@kvorum/common/internal';

const ID_START = hiddenKinds.attachment.length;
const HEAD_KEY_BYTES = ID_START + ATTACHMENT_ID_BYTES;
const NAMED_MAX = 20;

/** Reads a key's current value from the cluster. */
export type ReadValue = (key: Uint8Array) => Promise<Uint8Array | undefined>;

export class MissingPages {
  /** Each link as its id and its key. */
  readonly #links = new Writer(new Uint8Array());
  /** The id of each head. */
  readonly #heads = new Writer(new Uint8Array());

  add(key: Uint8Array, value: Uint8Array): void {
    if (isOfKind(key, 'attachment')) {
      if (key.length === HEAD_KEY_BYTES) this.#heads.part(key, ID_START, HEAD_KEY_BYTES);
    } else if (!isOfKind(key, 'owner') && linkOf(value) !== undefined)
      this.#links.part(value, ID_START, HEAD_KEY_BYTES).bytes(key);
  }

  addAll(other: MissingPages): void {
    this.#links.raw(other.#links.written);
    this.#heads.raw(other.#heads.written);
  }

  /** The keys of the links without pages. */
  get keys(): Uint8Array[] {
    return Array.from(this.#withoutPages(), ({ key }) => key);
  }

  /**
   * Whether the cluster still has each link without pages, and no pages for it either. The backup has then lost
   * nothing.
   */
  async areVoidInCluster(readValue: ReadValue): Promise<boolean> {
    for (const { id, key } of this.#withoutPages()) {
      const head = await readValue(keyOfId('attachment', id));
      const value = await readValue(key);
      if (head !== undefined || value === undefined || linkOf(value) !== id) return false;
    }
    return true;
  }

  *#withoutPages(): Iterable<{ readonly id: string; readonly key: Uint8Array }> {
    const readId = (reader: Reader): string => bytesToMapKey(reader.raw(ATTACHMENT_ID_BYTES));
    const saved = new Set<string>();
    for (const heads = new Reader(this.#heads.written); heads.remaining > 0;) saved.add(readId(heads));
    for (const links = new Reader(this.#links.written); links.remaining > 0;) {
      const id = readId(links);
      const key = links.bytes(links.remaining);
      if (!saved.has(id)) yield { id, key: key.slice() };
    }
  }
}

export function missingPagesText(keys: readonly Uint8Array[]): string {
  const named = keys.slice(0, NAMED_MAX).map((key) => JSON.stringify(Buffer.from(key).toString()));
  const list = named.join(', ') + (keys.length > NAMED_MAX ? ` and ${keys.length - NAMED_MAX} more` : '');
  const remedy = 'if the cluster has them, take a new backup with this client';
  return `the file lacks the members of the large Redis collection${keys.length > 1 ? 's' : ''} ${list}; ${remedy}`;
}

export function isAmong(keys: readonly Uint8Array[]): (key: Uint8Array) => boolean {
  const names = new Set(keys.map((key) => bytesToMapKey(key)));
  return (key) => names.size > 0 && names.has(bytesToMapKey(key));
}
