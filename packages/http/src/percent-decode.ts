/**
 * Percent-decoding to bytes, because a key need not be UTF-8. Stateless.
 */
import { badRequest } from './errors.ts';

const PERCENT = 0x25;
const HEX_PAIR = /^[0-9a-f]{2}$/i;

/** `text` has one character per byte, as Node.js gives a request's target. */
export function percentDecode(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  let length = 0;
  for (let place = 0; place < text.length; place += 1) {
    let byte = text.charCodeAt(place);
    if (byte === PERCENT) {
      const pair = text.slice(place + 1, place + 3);
      if (!HEX_PAIR.test(pair))
        throw badRequest('malformed percent-encoding: % must be followed by two hexadecimal digits; write % as %25');
      byte = Number.parseInt(pair, 16);
      place += 2;
    }
    bytes[length++] = byte;
  }
  return length === bytes.length ? bytes : bytes.slice(0, length);
}
