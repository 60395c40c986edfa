/** Tells the path of a directory from an address. Stateless. */
import { isIPv4 } from 'node:net';
import { fileURLToPath } from 'node:url';

const WINDOWS_DRIVE = /^[a-z]:(?:[\\/]|$)/i;
/** A connection URL that has lost its colon, or that was joined to a path. */
const MANGLED_URL = /^kvorums?\/\/|[\\/]kvorums?:[\\/]/i;

/** Whether the text is an address or a URL, or a mistyped one. A single name, such as "data", is neither. */
export function looksLikeAddress(text: string): boolean {
  if (MANGLED_URL.test(text)) return true;
  const [first = ''] = text.split(/[\\/]/);
  if (hasDrive(text)) return false;
  return /[:@]/.test(first) || first.split(',').some((host) => host === 'localhost' || isIPv4(host));
}

/** Whether the text begins as only a path or a `file:` URL can. */
export function beginsLikePath(text: string): boolean {
  return /^[.\\/]/.test(text) || isFileUrl(text) || hasDrive(text);
}

export function isFileUrl(text: string): boolean {
  return /^file:/i.test(text);
}

/** Returns undefined unless the URL names an absolute path. */
export function pathOfFileUrl(url: string): string | undefined {
  // `URL` would read "file:data" as "/data".
  if (!/^file:\//i.test(url)) return undefined;
  try {
    return fileURLToPath(url);
  } catch {
    return undefined;
  }
}

function hasDrive(text: string): boolean {
  return process.platform === 'win32' && WINDOWS_DRIVE.test(text);
}
