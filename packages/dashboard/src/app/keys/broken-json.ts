/** Notices an edit that breaks JSON. Stateless. */
import type { Bytes } from './bytes.ts';

/** A bare number or word is as likely to be plain text, so only objects, arrays and strings count. */
const JSON_START = /^\s*[{["]/;

/** Returns the parser's complaint about `after`, if `before` was JSON and `after` is not. */
export function brokenJson(before: Bytes, after: Bytes): string | undefined {
  const decoder = new TextDecoder();
  const text = decoder.decode(before);
  return JSON_START.test(text) && syntaxErrorOf(text) === undefined ? syntaxErrorOf(decoder.decode(after)) : undefined;
}

function syntaxErrorOf(text: string): string | undefined {
  try {
    JSON.parse(text);
    return undefined;
  } catch (error) {
    return (error as SyntaxError).message;
  }
}
