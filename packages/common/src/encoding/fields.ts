/**
 * Encodings of the fields that several messages and records share. Stateless; the decoders throw only DecodeError.
 */
import type { Reader, Writer } from './codec.ts';
import { DecodeError, OtherFormat } from './codec.ts';
import { FRAME_BYTES_MAX } from '../settings/limits.ts';

/**
 * The decoder's bound on a key or value. It is loose, so that an oversized one gets an error that names the limit,
 * instead of a malformed frame.
 */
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

/**
 * Writes a boolean, with 2 added if the fields of a later version follow. Earlier versions wrote a plain boolean in its
 * place.
 */
export function writeExtendedBool(writer: Writer, value: boolean, isExtended: boolean): Writer {
  return writer.u8(Number(value) + (isExtended ? 2 : 0));
}

export function readExtendedBool(reader: Reader): [value: boolean, isExtended: boolean] {
  const code = reader.uint(3);
  return [code % 2 === 1, code >= 2];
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

/** Reads a type tag. Tags are only ever added, so an unknown one comes from a newer release. */
export function readTag<K extends string>(reader: Reader, types: readonly (K | undefined)[]): K {
  return typeOfTag(reader.u8(), types);
}

/** @internal */
export function typeOfTag<K extends string>(tag: number, types: readonly (K | undefined)[]): K {
  const type = types[tag];
  if (type === undefined) throw new OtherFormat('an operation', tag, types.length - 1);
  return type;
}

/** Reads a discriminator that was written as its index in `kinds`. */
export function readKind<K extends string>(reader: Reader, kinds: readonly (K | undefined)[]): K {
  const number = reader.u8();
  const kind = kinds[number];
  if (kind === undefined) throw new DecodeError(`unknown kind ${number}`);
  return kind;
}
