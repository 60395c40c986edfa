/** The TTLs of a backup's large collections. Their pages have no TTL, and may precede the link that has it. */
import type { PageEntry } from '@kvorum/common';
import { attachmentIdOf, linkOf } from '@kvorum/common/internal';

export class CollectionTtls {
  readonly #byId = new Map<string, number>();

  add(entries: readonly PageEntry[]): void {
    for (const { value, expiresInMs = Infinity } of entries) {
      const id = value && linkOf(value);
      // A link may have been copied, so the pages stay if any link to them does.
      if (id !== undefined) this.#byId.set(id, Math.max(expiresInMs, this.#byId.get(id) ?? 0));
    }
  }

  /** The TTL of the collection whose page has this key; undefined for another key. */
  ofPage(key: Uint8Array): number | undefined {
    const id = attachmentIdOf(key);
    return id === undefined ? undefined : this.#byId.get(id);
  }
}
