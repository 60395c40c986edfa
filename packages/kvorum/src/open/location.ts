/**
 * Decides whether the argument of `open` is a URL or a directory. A mistyped address must not become a directory, in
 * which the application would seem to work. No message repeats the argument, which may hold a token.
 */
import { randomUUID } from 'node:crypto';
import { isIPv4 } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { KvorumError } from '@kvorum/client';
import type { Directory } from '@kvorum/client/internal';
import { isConnectionUrl } from '@kvorum/client/internal';

export type Location = (Directory & { readonly type: 'directory' }) | { readonly type: 'url'; readonly url: string };

/** The other schemes that `connect` takes. */
const SERVER_URL = /^(?:wss?|https?):\/\//i;
const WINDOWS_DRIVE = /^[a-z]:(?:[\\/]|$)/i;
/** A connection URL that has lost its colon, or that was joined to a path. */
const MANGLED_URL = /^kvorums?\/\/|[\\/]kvorums?:[\\/]/i;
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
  return directoryAt(checkPath(/^file:/i.test(text) ? pathOfFileUrl(text) : text), false);
}

function directoryAt(directory: string, isTemporary: boolean): Location {
  return { type: 'directory', path: path.resolve(directory), isTemporary };
}

function pathOfFileUrl(url: string): string {
  const invalid = refusal('a file: URL that names no absolute path', 'write file:///PATH, or pass the path itself');
  // `URL` would read "file:data" as "/data".
  if (!/^file:\//i.test(url)) throw invalid;
  try {
    return fileURLToPath(url);
  } catch {
    throw invalid;
  }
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

function looksLikeAddress(text: string): boolean {
  if (MANGLED_URL.test(text)) return true;
  const [first = ''] = text.split(/[\\/]/);
  if (process.platform === 'win32' && WINDOWS_DRIVE.test(text)) return false;
  return /[:@]/.test(first) || first.split(',').some((host) => host === 'localhost' || isIPv4(host));
}

function refusal(what: string, remedy: string): KvorumError {
  return new KvorumError('bad-request', `open() got ${what}; ${remedy}`);
}
