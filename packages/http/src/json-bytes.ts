/**
 * Bytes in JSON: the field `key` is text if the bytes are valid UTF-8; otherwise the field is `keyBase64`. Stateless.
 */
import { isUtf8 } from 'node:buffer';
import { badRequest } from './errors.ts';
import type { Schema } from './schema.ts';
import { base64, string } from './schema.ts';

type Either<Name extends string, Text, Binary> = Record<Name, Text> & Record<`${Name}Base64`, Binary>;

/** The two optional fields, for an object's schema. */
export function bytesFields<Name extends string>(name: Name): Either<Name, Schema<string>, Schema<Uint8Array>> {
  return { [name]: string, [`${name}Base64`]: base64 } as Either<Name, Schema<string>, Schema<Uint8Array>>;
}

/** To be spread into a reply. Empty for undefined. */
export function bytesField(name: string, bytes: Uint8Array | undefined): Record<string, string> {
  if (bytes === undefined) return {};
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  return isUtf8(buffer) ? { [name]: buffer.toString() } : { [`${name}Base64`]: buffer.toString('base64') };
}

/** Whichever of the two fields a request has. */
export function bytesIn(fields: object, name: string, where: string): string | Uint8Array | undefined {
  const { [name]: text, [`${name}Base64`]: binary } = fields as Record<string, string | Uint8Array | undefined>;
  if (text !== undefined && binary !== undefined)
    throw badRequest(`${where} has both ${name} and ${name}Base64; give one of them`);
  return text ?? binary;
}
