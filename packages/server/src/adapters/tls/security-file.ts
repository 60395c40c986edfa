/**
 * Reads the small files that secure a node.
 */
import { statSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { OversizedFile, readTextFile, UnsupportedEncoding } from '@kvorum/client/text/internal';

const FILE_BYTES_MAX = 4 * 2 ** 20;
const CAUSES: Readonly<Record<string, string>> = {
  ENOENT: 'it does not exist; check the path',
  EACCES: 'permission denied; give this user read access',
};

/** The message names the file, the cause and the remedy. */
export class UnusableSecurityFile extends Error {}

/** `role` names the file in errors, such as "CA bundle". */
export function readSecurityFile(file: string, role: string): string {
  try {
    // A pipe or a device could block the event loop, and cannot be read again on reload.
    if (!statSync(file).isFile()) throw new Error('it is not a regular file');
    return readTextFile(file, FILE_BYTES_MAX).text;
  } catch (error) {
    throw new UnusableSecurityFile(`cannot read the ${role} ${file}: ${causeOf(error)}`);
  }
}

function causeOf(error: unknown): string {
  const { code = '', message } = error as NodeJS.ErrnoException;
  if (error instanceof OversizedFile) return `it ${message}`;
  if (error instanceof UnsupportedEncoding) return `it ${message}, and a certificate or key in PEM format`;
  return CAUSES[code] ?? message;
}

/**
 * Changes when one of the files is written, replaced or removed, or when a symbolic link on its path leads elsewhere.
 */
export async function fileVersionOf(files: readonly string[]): Promise<string> {
  const fileVersions = files.map((file) =>
    stat(file, { bigint: true }).then(
      ({ dev, ino, size, mtimeNs, ctimeNs }) => [dev, ino, size, mtimeNs, ctimeNs].join(),
      () => 'unreadable',
    ),
  );
  return (await Promise.all(fileVersions)).join(' ');
}

/** The SHA-256 hash of the first admin token, in hex. */
export function readAdminHash(file: string): string {
  // sha256sum puts a file name after the hash.
  const hash = /^\s*([\da-f]{64})(?:\s|$)/i.exec(readSecurityFile(file, 'admin token hash'))?.[1];
  if (hash !== undefined) return hash.toLowerCase();
  throw new UnusableSecurityFile(
    `the admin token hash ${file} is not 64 hexadecimal digits; it must hold the SHA-256 hash of the token, not the token`,
  );
}
