/**
 * Decides whether the argument of `open` is a URL or a directory. A mistyped address must not become a directory, in
 * which the application would seem to work. No message repeats the argument, which may hold a token.
 */
import { randomUUID } from 'node:crypto';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { KvorumError } from '@kvorum/client';
import type { Directory } from '@kvorum/client/internal';
import { isConnectionUrl, isFileUrl, looksLikeAddress, pathOfFileUrl } from '@kvorum/client/internal';

export type Location = (Directory & { readonly type: 'directory' }) | { readonly type: 'url'; readonly url: string };

/** The other schemes that `connect` takes. */
const SERVER_URL = /^(?:wss?|https?):\/\//i;
/** What a template string makes of an unset variable. */
const UNSET_IN_TEMPLATE = /^(?:undefined|null)(?:[\\/]|$)/;
const SET_VARIABLE = 'set the variable that it comes from, or pass a directory such as "./data"';

export function temporaryDirectory(): Location {
  return directoryAt(path.join(tmpdir(), `kvorum-open-${randomUUID()}`), true);
}

export function parseLocation(given: unknown): Location {
  if (given === undefined || given === null)
    throw refusal(String(given), `${SET_VARIABLE}. For a temporary directory, omit the argument`);
  const text = typeof given === 'string' ? given : (Object(given) as { href?: unknown }).href;
  if (typeof text !== 'string')
    throw refusal('neither a string nor a URL', 'pass a directory or a kvorum:// URL, and then the options');
  if (isConnectionUrl(text) || SERVER_URL.test(text)) return { type: 'url', url: text };
  const directory = isFileUrl(text) ? pathOfFileUrl(text) : text;
  if (directory === undefined)
    throw refusal('a file: URL that names no absolute path', 'write file:///PATH, or pass the path itself');
  return directoryAt(checkPath(directory), false);
}

function directoryAt(directory: string, isTemporary: boolean): Location {
  return { type: 'directory', path: path.resolve(directory), isTemporary };
}

function checkPath(text: string): string {
  if (text.trim() === '') throw refusal('an empty string', SET_VARIABLE);
  if (UNSET_IN_TEMPLATE.test(text)) throw refusal('a path that begins with "undefined" or "null"', SET_VARIABLE);
  if (/\p{Cc}/u.test(text)) throw refusal('a path with a control character', 'remove that character');
  if (/^~(?:[\\/]|$)/.test(text)) throw refusal('a path that begins with "~"', 'use os.homedir() instead');
  if (looksLikeAddress(text)) {
    throw refusal(
      'an address, or a URL of another kind',
      'write kvorum://HOST:PORT for a cluster, or begin a directory with "./"',
    );
  }
  return text;
}

function refusal(what: string, remedy: string): KvorumError {
  return new KvorumError('bad-request', `open() got ${what}; ${remedy}`);
}
