/**
 * The key browser's filter and open key in the URL's query. The fragment is left to anchors. State: the browser's
 * history.
 */
import type { Bytes } from './bytes.ts';
import { percentDecode, percentEncode } from './bytes.ts';

export interface KeyAddress {
  readonly prefix: Bytes;
  readonly key: Bytes | undefined;
}

/** Marks a history entry that typing has made. Further typing replaces it, so that Back skips the keystrokes. */
const TYPED = 'typed';

/** `home` is the prefix of a URL that names none. */
export function readAddress(home: Bytes): KeyAddress {
  const key = readParameter('key');
  return { prefix: readParameter('prefix') ?? home, key: key?.length === 0 ? undefined : key };
}

/** Adds a history entry, unless the URL already has this address. */
export function writeAddress(address: KeyAddress, home: Bytes, isTyped: boolean): void {
  const query = queryOf(address);
  if (query === queryOf(readAddress(home))) return;
  const method = isTyped && history.state === TYPED ? 'replaceState' : 'pushState';
  history[method](isTyped ? TYPED : null, '', query);
}

export function clearAddress(): void {
  history.replaceState(null, '', location.pathname);
}

function queryOf({ prefix, key }: KeyAddress): string {
  const query = `?prefix=${percentEncode(prefix)}${key === undefined ? '' : `&key=${percentEncode(key)}`}`;
  return query.replaceAll('%2f', '/').replaceAll('%3a', ':');
}

/** `URLSearchParams` would replace the bytes that are not UTF-8. */
function readParameter(name: string): Bytes | undefined {
  const pairs = location.search.slice(1).replaceAll('+', ' ').split('&');
  const pair = pairs.find((each) => each.startsWith(`${name}=`));
  return pair === undefined ? undefined : percentDecode(pair.slice(`${name}=`.length));
}
