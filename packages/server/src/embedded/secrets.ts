import { createHash, randomBytes, timingSafeEqual } from 'node:crypto';

const SECRET_BYTES = 24;

/** Hexadecimal, so that a URL and a shell take it as it is. */
export function newSecret(): string {
  return randomBytes(SECRET_BYTES).toString('hex');
}

export function isSameSecret(given: string, expected: string): boolean {
  const digestOf = (text: string): Buffer => createHash('sha256').update(text).digest();
  return timingSafeEqual(digestOf(given), digestOf(expected));
}
