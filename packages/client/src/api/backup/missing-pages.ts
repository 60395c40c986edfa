/**
 * Finds the links in a backup whose pages are not in it, as in those that a client of 0.3 took from servers of 0.4.
 *
 * State: the links and the heads seen so far. The pages of a collection lie in one partition, so a backup has all of them or none.
 */
import { bytesToMapKey, KvorumError } from '@kvorum/common';
import { ATTACHMENT_ID_BYTES, hiddenKinds, isOfKind, keyOfId, linkOf } from '@kvorum/common/internal';

const HEAD_KEY_BYTES = hiddenKinds.attachment.length + ATTACHMENT_ID_BYTES;
const NAMED_MAX = 20;

/** Reads a key's current value from the cluster. */
export type ReadValue = (key: Uint8Array) => Promise<Uint8Array | undefined>;

export class MissingPages {
  readonly #links: { readonly id: string; readonly key: Uint8Array }[] = [];
  readonly #heads = new Set<string>();

  add(key: Uint8Array, value: Uint8Array): void {
    if (isOfKind(key, 'attachment')) {
      if (key.length === HEAD_KEY_BYTES) this.#heads.add(linkOf(key) as string);
      return;
    }
    const id = isOfKind(key, 'owner') ? undefined : linkOf(value);
    if (id !== undefined) this.#links.push({ id, key: new Uint8Array(key) });
  }

  addAll(other: MissingPages): void {
    for (const link of other.#links) this.#links.push(link);
    for (const id of other.#heads) this.#heads.add(id);
  }

  /** The keys of the links without pages. */
  get keys(): Uint8Array[] {
    return this.#links.filter(({ id }) => !this.#heads.has(id)).map(({ key }) => key);
  }

  /** Whether the cluster still has each link without pages, and no pages for it either. The backup has then lost nothing. */
  async areVoidInCluster(readValue: ReadValue): Promise<boolean> {
    for (const { id, key } of this.#links) {
      if (this.#heads.has(id)) continue;
      const head = await readValue(keyOfId('attachment', id));
      const value = await readValue(key);
      if (head !== undefined || value === undefined || linkOf(value) !== id) return false;
    }
    return true;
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

/** The end of a restore that has written every key but the `missing` ones. */
export class IncompleteRestore extends KvorumError {
  readonly restored: number;
  readonly missing: readonly Uint8Array[];

  constructor(restored: number, missing: readonly Uint8Array[]) {
    super('invalid-value', `${missingPagesText(missing)}; all other keys were restored`, { outcome: 'unknown' });
    this.restored = restored;
    this.missing = missing;
  }
}
