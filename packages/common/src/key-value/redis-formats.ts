/**
 * Recognizes the Redis data that needs the feature `redisFormat3`, so that a restore or an import can refuse it before
 * its first write. docs/reference/disk-format.md lists the modules that specify the forms. Stateless.
 */
import { bytesToMapKey } from '../encoding/codec.ts';
import { defaultLimits } from '../settings/limits.ts';
import { isLongNamedKey } from './definitions.ts';
import { ATTACHMENT_ID_BYTES, attachmentIdOf, hiddenKinds, isOfKind } from '../keys/hidden-keys.ts';

/** Names that data in a refusal. @internal */
export const REDIS_FORMAT_3 = 'Redis data with consumer groups, stream counters, long values or long keys';

const ID_END = hiddenKinds.attachment.length + ATTACHMENT_ID_BYTES;
const LINK_FORMAT = 'redis-3:';
const WHOLE_STREAM = '\xff\0kvorum-redis-1:stream:';
/** The size of a stream's header in format 2, which has only the last id. */
const OLD_HEADER_BYTES = 16;
/** The header's place among the items of a head. */
const HEADER_ITEM = 2;
const COLON = 0x3a;

/** Whether a node of cluster version 5 would refuse or misread the stored key. @internal */
export function hasRedisFormat3(key: Uint8Array, value: Uint8Array): boolean {
  if (attachmentIdOf(key) !== undefined) {
    const isHead = isOfKind(key, 'attachment') && key.length === ID_END;
    return isHead && itemLength(value, 0, HEADER_ITEM) > OLD_HEADER_BYTES;
  }
  if (isLongNamedKey(key, defaultLimits)) return true;
  if (isOfKind(value, 'attachment')) return hasText(value, ID_END, LINK_FORMAT);
  return hasText(value, 0, WHOLE_STREAM) && itemLength(value, WHOLE_STREAM.length, 0) > OLD_HEADER_BYTES;
}

function hasText(bytes: Uint8Array, at: number, text: string): boolean {
  return bytes[at] === text.charCodeAt(0) && bytesToMapKey(bytes.subarray(at, at + text.length)) === text;
}

/** Returns the length of an item in the list at `start`; 0 if the list has no such item. */
function itemLength(bytes: Uint8Array, start: number, index: number): number {
  const colon = bytes.indexOf(COLON, start);
  const length = colon < 0 ? NaN : Number(bytesToMapKey(bytes.subarray(start, colon)));
  if (!(length >= 0)) return 0;
  return index === 0 ? length : itemLength(bytes, colon + 1 + length, index - 1);
}
