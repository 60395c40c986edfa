/**
 * Names system errors. Node.js names only the errors that libuv knows, which on Node.js 20 excludes EDQUOT and ESTALE.
 * Their `code` is "UNKNOWN" or "Unknown system error -122", depending on the call, so only `errno` identifies them, and
 * its values differ between systems.
 */

export interface SystemError {
  readonly message: string;
  readonly code?: string | undefined;
  readonly errno?: number | undefined;
}

const DESCRIPTIONS: Readonly<Record<string, string>> = { EDQUOT: 'disk quota exceeded', ESTALE: 'stale file handle' };

/** Returns the error's code and message as they would be if Node.js knew it. `errnos` is `os.constants.errno`. */
export function nameSystemError({ code, errno = 0, message }: SystemError, errnos: object): SystemError {
  const isUnnamed = code === 'UNKNOWN' || code === `Unknown system error ${errno}`;
  const name = isUnnamed ? Object.entries(errnos).find(([, number]) => number === -errno)?.[0] : undefined;
  if (name === undefined) return { code, message };
  return { code: name, message: message.replace(/^[^,]*/, `${name}: ${DESCRIPTIONS[name] ?? 'system error'}`) };
}
