/**
 * Zone labels. They appear in logs and tables, so they are restricted to printable characters.
 */
import type { Reader } from '../encoding/codec.ts';
import { DecodeError } from '../encoding/codec.ts';
import { ZONE_BYTES_MAX } from '../settings/limits.ts';

/** @internal */
export function isZone(text: string): boolean {
  return text.length <= ZONE_BYTES_MAX && /^[0-9A-Za-z][0-9A-Za-z._:/=-]*$/.test(text);
}

/** Reads a label, or the empty text that stands for none, as a field to spread into an object. @internal */
export function readZone(reader: Reader): { readonly zone?: string } {
  const zone = reader.text(ZONE_BYTES_MAX);
  if (zone === '') return {};
  if (!isZone(zone)) throw new DecodeError('invalid zone label');
  return { zone };
}
