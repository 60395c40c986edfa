/**
 * The text of access tokens: generating one, and keeping it out of messages.
 */
import { createHash, randomBytes } from 'node:crypto';

/** @internal */
export { hideTokens } from '@kvorum/common/internal';

/** The syntax of RFC 6750. */
export function isTokenSyntax(text: string): boolean {
  return /^[\w.~+/-]{1,512}=*$/.test(text);
}

export function generateToken(): { readonly token: string; readonly hash: string } {
  const token = `kvorum_${randomBytes(32).toString('base64url')}`;
  return { token, hash: createHash('sha256').update(token).digest('hex') };
}
