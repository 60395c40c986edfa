/**
 * A file with a token, a certificate or a key. It is read again for each connection, so that it can be rotated.
 *
 * State: the last valid content. Invariants: that content stays in use while the file is missing or half-written; a
 * pipe is read only once; no error quotes the content.
 */
import { closeSync, openSync, readSync, statSync } from 'node:fs';
import { KvorumError } from '@kvorum/common';

/** Several times the size of a system's CA bundle. */
const FILE_BYTES_MAX = 1024 * 1024;
const CHUNK_BYTES = 8192;

const faults: Readonly<Record<string, string>> = {
  ENOENT: 'there is no such file',
  EISDIR: 'it is a directory',
  EACCES: 'permission denied',
  EPERM: 'permission denied',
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
  let content: string;
  try {
    content = parse(readText(file));
  } catch (error) {
    // Without the system's error as the cause: it repeats the path, which may be a token given by mistake.
    const { code, message } = error as NodeJS.ErrnoException;
    const fault = code === undefined ? message : (faults[code] ?? code);
    throw new KvorumError('bad-request', `cannot use ${what}: ${fault}`);
  }
  return () => {
    try {
      if (statSync(file).isFile()) content = parse(readText(file));
    } catch {
      // The file is being replaced.
    }
    return content;
  };
}

function readText(file: string): string {
  const descriptor = openSync(file, 'r');
  try {
    const chunks: Buffer[] = [];
    for (let total = 0; total <= FILE_BYTES_MAX;) {
      const chunk = Buffer.alloc(CHUNK_BYTES);
      const length = readSync(descriptor, chunk);
      if (length === 0) return decode(Buffer.concat(chunks));
      chunks.push(chunk.subarray(0, length));
      total += length;
    }
    throw new Error(`it is larger than ${FILE_BYTES_MAX} bytes`);
  } finally {
    closeSync(descriptor);
  }
}

/** Windows PowerShell redirects output as UTF-16. */
function decode(bytes: Buffer): string {
  return bytes.toString(bytes[0] === 0xff && bytes[1] === 0xfe ? 'utf16le' : 'utf8').trim();
}
