/**
 * A file with a token, a certificate or a key. It is read again for each connection, so that it can be rotated.
 *
 * State: the last valid content. Invariants: that content stays in use while the file is missing or half-written; a
 * pipe is read only once; no error quotes the content.
 */
import { statfsSync, statSync } from 'node:fs';
import { constants } from 'node:os';
import { KvorumError } from '@kvorum/common';
import { restrictionOf } from '@kvorum/common/internal';
import { UnsupportedEncoding } from './text/saved-text.ts';
import { OversizedFile, readTextFile } from './text/text-file.ts';

/** Several times the size of a system's CA bundle. */
const FILE_BYTES_MAX = 1024 * 1024;

const faults: Readonly<Record<string, string>> = {
  ENOENT: 'there is no such file',
  EISDIR: 'it is a directory',
};

/** Returns the usable form of the text, or throws an error that says what is wrong with it. */
export type Parse = (text: string) => string;

/**
 * Reads the file, and returns a function that yields its current content.
 *
 * @param what - The file's name in errors, such as "the token file admin.token".
 * @throws `bad-request` if the file is unreadable or invalid now.
 */
export function watchCredentialFile(file: string, what: string, parse: Parse): () => string {
  const read = (): string => parse(readTextFile(file, FILE_BYTES_MAX).text.trim());
  let content: string;
  try {
    content = read();
  } catch (error) {
    // Without the system's error as the cause: it repeats the path, which may be a token given by mistake.
    throw new KvorumError('bad-request', `cannot use ${what}: ${faultOf(error)}`);
  }
  return () => {
    try {
      if (statSync(file).isFile()) content = read();
    } catch {
      // The file is being replaced.
    }
    return content;
  };
}

function faultOf(error: unknown): string {
  const { code, message } = error as NodeJS.ErrnoException;
  if (error instanceof OversizedFile) return `it ${message}`;
  if (error instanceof UnsupportedEncoding) return `it ${message}, and a certificate or key in PEM format`;
  const restriction = restrictionOf(error as Error, constants.errno, statfsSync);
  if (restriction !== undefined) return `${restriction.cause}; ${restriction.remedy}`;
  return code === undefined ? message : (faults[code] ?? code);
}
