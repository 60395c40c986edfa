/**
 * The form in which a large batch and its outcome pass between threads. A message is copied in one step, which would
 * block the event loop for as long as an election takes. So long lists travel as pieces, which are serialized and
 * deserialized in time slices. Stateless.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { deserialize, serialize } from 'node:v8';

const PIECE_ITEMS = 2048;

/** A copy of plain data, in which each long list or map has become `Pieces`. */
type Packed = unknown;

interface Pieces {
  readonly pieces: Uint8Array[];
  readonly isMap: boolean;
}

/**
 * Turns the long lists and maps of a value into pieces. It looks into objects and short lists. The items of a long list
 * are copied as they are.
 */
export async function pack(value: unknown): Promise<Packed> {
  if (itemCountOf(value) <= PIECE_ITEMS) return mapFields(value, pack);
  const pieces: Uint8Array[] = [];
  let items: unknown[] = [];
  for (const item of value as Iterable<unknown>) {
    items.push(item);
    if (items.length < PIECE_ITEMS) continue;
    pieces.push(serialize(items));
    items = [];
    await nextTurn();
  }
  pieces.push(serialize(items));
  return { pieces, isMap: value instanceof Map } satisfies Pieces;
}

function itemCountOf(value: unknown): number {
  if (value instanceof Map) return value.size;
  return Array.isArray(value) ? value.length : 0;
}

export async function unpack(packed: Packed): Promise<unknown> {
  if (!isArrayOrPlainObject(packed) || !('pieces' in packed)) return mapFields(packed, unpack);
  const { pieces, isMap } = packed as Pieces;
  const items: unknown[] = [];
  while (pieces.length > 0) {
    const piece = pieces.shift() as Uint8Array;
    items.push(...(deserialize(piece) as unknown[]));
    await nextTurn();
  }
  return isMap ? new Map(items as [unknown, unknown][]) : items;
}

async function mapFields(value: unknown, map: (field: unknown) => Promise<unknown>): Promise<unknown> {
  if (!isArrayOrPlainObject(value)) return value;
  const copy = (Array.isArray(value) ? value.slice() : { ...value }) as Record<string, unknown>;
  for (const [name, field] of Object.entries(copy)) {
    if (typeof field === 'object') copy[name] = await map(field);
  }
  return copy;
}

function isArrayOrPlainObject(value: unknown): value is object {
  return Array.isArray(value) || (value as object | undefined)?.constructor === Object;
}
