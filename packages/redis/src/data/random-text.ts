import { randomInt } from 'node:crypto';

const BASE64URL = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_';

/** Unlike `randomBytes`, `randomInt` draws from a pool, so a short text needs no call of OpenSSL. */
export function randomText(length: number): string {
  let text = '';
  while (text.length < length) text += BASE64URL.charAt(randomInt(BASE64URL.length));
  return text;
}
