/**
 * The text of access tokens: generating one, and keeping it out of messages.
 */
import { createHash, randomBytes } from 'node:crypto';

/** Also matches a token that was cut short. */
const TOKEN = /kvorum_[\w-]{32,}/g;
/** What precedes the last "@" of a connection URL, also a malformed one. A token of any form may stand there. */
const URL_LOGIN = /(kvorums?:\/+)[^\s?]{1,2000}@/gi;

/** The syntax of RFC 6750. */
export function isTokenSyntax(text: string): boolean {
  return /^[\w.~+/-]{1,512}=*$/.test(text);
}

export function generateToken(): { readonly token: string; readonly hash: string } {
  const token = `kvorum_${randomBytes(32).toString('base64url')}`;
  return { token, hash: createHash('sha256').update(token).digest('hex') };
}

/** For messages that quote an argument, which may be a token in the wrong place. @internal */
export function hideTokens(text: string): string {
  return text.replaceAll(URL_LOGIN, '$1[hidden]@').replaceAll(TOKEN, 'kvorum_[hidden]');
}
