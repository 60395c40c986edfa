/** Encodings of the fields that several operations and results share. Stateless; the decoders throw only DecodeError. */
import type { Reader, Writer } from '../codec.ts';
import { DecodeError, OtherFormat } from '../codec.ts';
import { FRAME_BYTES_MAX } from '../limits.ts';
import type { Versioned } from './records.ts';

/** The decoder's bound on a key or value. One that exceeds its limit is refused by name, not as a malformed frame. */
export const anyBytes = FRAME_BYTES_MAX;

export function writeOptionalBytes(writer: Writer, value: Uint8Array | undefined): void {
  writer.bool(value !== undefined);
  if (value !== undefined) writer.bytes(value);
}

export function readOptionalBytes(reader: Reader): Uint8Array | undefined {
  return reader.bool() ? reader.bytes(anyBytes) : undefined;
}

export function writeOptionalUint(writer: Writer, value: number | undefined): void {
  writer.bool(value !== undefined);
  if (value !== undefined) writer.uint(value);
}

export function readOptionalUint(reader: Reader): number | undefined {
  return reader.bool() ? reader.uint() : undefined;
}

export function writeFound(writer: Writer, found: Versioned | undefined): void {
  writer.bool(found !== undefined);
  if (found !== undefined) writer.uint(found.version).bytes(found.value);
}

export function readFound(reader: Reader): Versioned | undefined {
  return reader.bool() ? { version: reader.uint(), value: reader.bytes(anyBytes) } : undefined;
}

export function byTag<K extends string>(
  table: Readonly<Record<K, { readonly tag: number }>>,
): readonly (K | undefined)[] {
  const types: K[] = [];
  for (const type in table) {
    const { tag } = table[type];
    if (types[tag] !== undefined) throw new Error(`${type} has the tag of ${types[tag]}`);
    types[tag] = type;
  }
  return types;
}

/** Tags only grow: one that is not known here is that of a newer version. */
export function readTag<K extends string>(reader: Reader, types: readonly (K | undefined)[]): K {
  const tag = reader.u8();
  const type = types[tag];
  if (type === undefined) throw new OtherFormat('an operation', tag, types.length - 1);
  return type;
}

/** Reads a discriminator that was written as its place in `kinds`. */
export function readKind<K extends string>(reader: Reader, kinds: readonly (K | undefined)[]): K {
  const number = reader.u8();
  const kind = kinds[number];
  if (kind === undefined) throw new DecodeError(`unknown kind ${number}`);
  return kind;
}
