/**
 * Moves a large value in a file to another key. Its head and its owner record name the key that links to it, so they
 * must change with that key. Stateless.
 */
import { attachmentIdOf } from '@kvorum/common/internal';
import { encodeItems, parseItems } from '../data/items.ts';
import { headKeyOf, ownerKeyOf } from '../data/pages.ts';
import { fromBytes, toBytes } from '../resp/reply.ts';

/**
 * Returns the value of an attachment or an owner record, with `rename` applied to the key that it names. The value of a
 * page or a damaged head names none, and stays as it is.
 */
export function renameOwner(key: Uint8Array, value: Uint8Array, rename: (owner: Uint8Array) => Uint8Array): Uint8Array {
  const id = attachmentIdOf(key) ?? '';
  if (fromBytes(key) === ownerKeyOf(id)) return rename(value);
  if (fromBytes(key) !== headKeyOf(id)) return value;
  const [owner, ...rest] = parseItems(fromBytes(value)) ?? [];
  return owner === undefined ? value : toBytes(encodeItems([fromBytes(rename(toBytes(owner))), ...rest]));
}
