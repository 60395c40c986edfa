/**
 * The form in which a large batch and its outcome pass between threads. A message is copied in one step, which would
 * block the event loop for as long as an election takes. So long lists travel as pieces, which are serialized and
 * deserialized in time slices. Stateless.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { deserialize, serialize } from 'node:v8';

const PIECE_ITEMS = 2048;

/** A copy of plain data, in which each long list or map is a `Long`. */
type Packed = unknown;

interface Long {
  readonly pieces: Uint8Array[];
  readonly isMap: boolean;
}

/**
 * Turns the long lists and maps of a value into pieces. It looks into objects and short lists. The items of a long list
 * are copied as they are.
 */
export async function pack(value: unknown): Promise<Packed> {
  const isMap = value instanceof Map;
  if ((isMap ? value.size : Array.isArray(value) ? value.length : 0) <= PIECE_ITEMS) return mapFields(value, pack);
  const long: Long = { pieces: [], isMap };
  const items: unknown[] = [];
  for (const item of value as Iterable<unknown>) {
    if (items.push(item) < PIECE_ITEMS) continue;
    long.pieces.push(serialize(items.splice(0)));
    await nextTurn();
  }
  long.pieces.push(serialize(items));
  return long;
}

export async function unpack(packed: Packed): Promise<unknown> {
  if (!isPlain(packed) || !('pieces' in packed)) return mapFields(packed, unpack);
  const { pieces, isMap } = packed as Long;
  const items: unknown[] = [];
  while (pieces.length > 0) {
    items.push(...(deserialize(pieces.shift() as Uint8Array) as unknown[]));
    await nextTurn();
  }
  return isMap ? new Map(items as [unknown, unknown][]) : items;
}

async function mapFields(value: unknown, map: (field: unknown) => Promise<unknown>): Promise<unknown> {
  if (!isPlain(value)) return value;
  const copy = (Array.isArray(value) ? value.slice() : { ...value }) as Record<string, unknown>;
  for (const [name, field] of Object.entries(copy)) if (typeof field === 'object') copy[name] = await map(field);
  return copy;
}

function isPlain(value: unknown): value is object {
  return Array.isArray(value) || (value as object | undefined)?.constructor === Object;
}
