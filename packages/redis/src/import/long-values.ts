/** Finds the values that lie in chunks, or need them. Stateless. */
import type { Reference } from '../data/chunks.ts';
import { decodeReference } from '../data/chunks.ts';
import { encodeItems, parseItems } from '../data/items.ts';
import { incomplete, STAMP_BYTES } from '../data/pages.ts';
import type { Entry } from '../data/tree.ts';
import { VALUE_BYTES_MAX } from '../limits.ts';

/** Whether a page cannot hold the entry, even alone. */
export function needsChunks(entry: Entry): boolean {
  return STAMP_BYTES + encodeItems(entry).length > VALUE_BYTES_MAX;
}

export function referenceIn(text: string): Reference {
  return decodeReference(text) ?? incomplete();
}

/** Returns the only entry of a leaf whose value lies in chunks; undefined for any other leaf. */
export function longEntryIn(leaf: string): { readonly key: string; readonly reference: Reference } | undefined {
  const items = parseItems(leaf) ?? incomplete();
  const [key = '', , reference = ''] = items;
  return items.length === 3 ? { key, reference: referenceIn(reference) } : undefined;
}
