import { stat } from 'node:fs/promises';
import path from 'node:path';
import type { CommandContext } from '../command.ts';
import { UsageError } from '../text/words.ts';
import { Folder } from './folder.ts';
import type { Place } from './place.ts';

export function isS3Url(location: string): boolean {
  return /^s3:\/\//i.test(location);
}

/** Whether an argument names a place, and not a local file. */
export async function isPlace(location: string): Promise<boolean> {
  if (location === '-') return false;
  if (isS3Url(location) || location.endsWith('/') || location.endsWith(path.sep)) return true;
  return (await stat(location).catch(() => undefined))?.isDirectory() === true;
}

export async function openPlace(location: string, { output, signal, timeoutMs }: CommandContext): Promise<Place> {
  if (isS3Url(location)) {
    const { Bucket } = await import('./s3/bucket.ts');
    return new Bucket(location, output.env, { signal, timeoutMs });
  }
  // A mistyped URL must not become a local folder, which would pass for a remote copy.
  if (/^(?:$|s3:|s3\/\/|[a-z][\w+]+:\/)/i.test(location))
    throw new UsageError('backups are kept in a folder or at s3://BUCKET/PATH; AWS_ENDPOINT_URL names the S3 server');
  return new Folder(location, signal);
}
