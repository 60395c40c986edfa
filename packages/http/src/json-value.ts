/** The value of an entry in a reply. A large Redis value has a mark in its place. Stateless. */
import type { MaybeLargeRedisValue } from '@kvorum/client';
import { bytesField, bytesFields } from './json-bytes.ts';
import { boolean, described } from './schema.ts';

/** The optional fields, for an object's schema. */
export const valueFields = {
  ...bytesFields('value'),
  largeRedisValue: described(boolean, 'Set instead of the value if only the Redis port can read it.'),
};

/** The response of a route that must return a value. */
export const largeRedisValueResponse = {
  description: 'A key holds a large Redis value, which only the Redis port can read.',
};

/** To be spread into a reply. Empty if the entry has no value. */
export function valueField(entry: MaybeLargeRedisValue & { readonly value?: Uint8Array | undefined }): object {
  return entry.isLargeRedisValue === true ? { largeRedisValue: true } : bytesField('value', entry.value);
}
