/**
 * Reads the aliases in exports that clients of 0.4 and 0.5 wrote. Such an export holds a long named key under an
 * _alias_: the same bytes with the kind of an owner record. No real owner record has so long a key. Stateless.
 */
import { mapKeyToBytes } from '../encoding/codec.ts';
import { defaultLimits } from '../settings/limits.ts';
import { hiddenKinds, isOfKind } from './hidden-keys.ts';

const NAMED = mapKeyToBytes(hiddenKinds.named);

/** Returns the key that an alias stands for. Any other key is returned as it is. @internal */
export function withoutAlias(key: Uint8Array): Uint8Array {
  if (key.length <= defaultLimits.keyBytesMax || !isOfKind(key, 'owner')) return key;
  const named = new Uint8Array(key);
  named.set(NAMED);
  return named;
}
