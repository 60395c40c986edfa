/**
 * Tells a backup that a caller in JavaScript has passed to `client.verify` from that call's options, which may be an
 * application's own settings. Stateless.
 */
import { createReadStream, ReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import { SIGNATURE_BYTES, startsAsBackup } from '../core/backup-blocks.ts';
import { badRequest } from '../calls/options/arguments.ts';

/** The names under which a caller may put a backup among the options. */
const BACKUP_FIELDS = ['backup', 'file', 'path', 'read', 'stream'];
/** A file with such a name is meant as a backup even if it is missing, damaged, encrypted or compressed. */
const BACKUP_NAME = /(?:^backup|[^/\\]\.backup|[^/\\]\.kvorum)(?:\.age|\.gz)?$/;

export function isMeantAsBackup(argument: unknown): boolean {
  if (typeof argument === 'string' || typeof argument === 'function') return true;
  if (typeof argument !== 'object' || argument === null) return false;
  if ([URL, ArrayBuffer, Promise, Blob].some((type) => argument instanceof type)) return true;
  if (Symbol.asyncIterator in argument || 'createReadStream' in argument) return true;
  // A map of settings is iterable too.
  return Symbol.iterator in argument && !('get' in argument);
}

/** Rejects if one of the options names a backup, which the call would not check. */
export async function refuseNamedBackup(options: unknown): Promise<void> {
  for (const name of BACKUP_FIELDS)
    if (await namesBackup(Reflect.get(Object(options), name)))
      throw badRequest(
        `the option "${name}" names a backup; to check it, call verifyBackup() with its path, its bytes or a stream`,
      );
}

/** Calls no function and reads no stream, because they may be the application's. */
async function namesBackup(value: unknown): Promise<boolean> {
  if (value instanceof Uint8Array) return startsAsBackup(value);
  const path = value instanceof ReadStream ? value.path : value;
  if (typeof path !== 'string' && !(path instanceof URL)) return false;
  const stats = await stat(path).catch(() => undefined);
  if (stats !== undefined && !stats.isFile()) return false;
  if (BACKUP_NAME.test(String(path))) return true;
  return (
    stats !== undefined && buffer(createReadStream(path, { end: SIGNATURE_BYTES })).then(startsAsBackup, () => false)
  );
}
