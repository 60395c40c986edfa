/**
 * Keeps access tokens out of messages. Stateless.
 */

/** Also matches a token that was cut short. */
const TOKEN = /kvorum_[\w-]{32,}/g;
/**
 * What precedes the last "@" of a connection URL, also a malformed one. A token of any form may stand there. The word
 * TOKEN is the placeholder in remedies.
 */
const URL_LOGIN = /(kvorums?:\/+)[^\s?]{1,2000}(?<!\/TOKEN)@/gi;

/** For messages that quote an argument, which may be a token in the wrong place. @internal */
export function hideTokens(text: string): string {
  return text.replaceAll(URL_LOGIN, '$1[hidden]@').replaceAll(TOKEN, 'kvorum_[hidden]');
}
