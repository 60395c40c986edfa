import { stat } from 'node:fs/promises';
import path from 'node:path';
import type { Given } from '../arguments/command-arguments.ts';
import type { FlagSpec } from '../arguments/command-spec.ts';
import type { CommandContext } from '../command.ts';
import { UsageError } from '../text/words.ts';
import { Folder } from './folder.ts';
import type { Place } from './place.ts';

export interface PlaceOptions {
  /** Present for --instance-role. */
  readonly allowsInstanceRole?: true;
}

export const instanceRoleFlag: FlagSpec = {
  name: '--instance-role',
  summary: 'allow S3 credentials from the metadata service of this EC2 instance',
};

export function parsePlaceOptions({ flags }: Given): PlaceOptions {
  return flags.has(instanceRoleFlag.name) ? { allowsInstanceRole: true } : {};
}

export function isS3Url(location: string): boolean {
  return /^s3:\/\//i.test(location);
}

/** Whether an argument names a place, and not a local file. */
export async function isPlace(location: string): Promise<boolean> {
  if (location === '-') return false;
  if (isS3Url(location) || location.endsWith('/') || location.endsWith(path.sep)) return true;
  return (await stat(location).catch(() => undefined))?.isDirectory() === true;
}

export async function openPlace(
  location: string,
  { allowsInstanceRole }: PlaceOptions,
  { output, signal, timeoutMs }: CommandContext,
): Promise<Place> {
  if (isS3Url(location)) {
    const { S3Place } = await import('./s3/s3-place.ts');
    return S3Place.open(location, output.env, { signal, timeoutMs }, allowsInstanceRole);
  }
  // A mistyped URL must not become a local folder, which would pass for a remote copy.
  if (/^(?:$|s3:|s3\/\/|[a-z][\w+]+:\/)/i.test(location))
    throw new UsageError('backups are kept in a folder or at s3://BUCKET/PATH; AWS_ENDPOINT_URL names the S3 server');
  return Folder.open(location, signal);
}
