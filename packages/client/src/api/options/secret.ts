/**
 * The text of access tokens: generating one, and keeping it out of messages.
 */
import { createHash, randomBytes } from 'node:crypto';

/** Also matches a token that was cut short. */
const TOKEN = /kvorum_[\w-]{32,}/g;

export function generateToken(): { readonly token: string; readonly hash: string } {
  const token = `kvorum_${randomBytes(32).toString('base64url')}`;
  return { token, hash: createHash('sha256').update(token).digest('hex') };
}

/** For messages that quote an argument, which may be a token in the wrong place. @internal */
export function hideTokens(text: string): string {
  return text.replaceAll(TOKEN, 'kvorum_[hidden]');
}
