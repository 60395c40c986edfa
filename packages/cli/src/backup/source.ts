/** Turns the argument of `restore` or `verify` into the plain bytes of a backup. Decrypted bytes are never spooled. */
import { momentOf } from '@kvorum/client/internal';
import type { Given } from '../arguments/command-arguments.ts';
import type { FlagSpec } from '../arguments/command-spec.ts';
import type { CommandContext } from '../command.ts';
import { fileNameOf } from '../input/file-name.ts';
import { readOnce, readRepeatedly } from '../input/input-file.ts';
import { withSpool } from '../scratch/spool.ts';
import type { Word } from '../text/words.ts';
import { UsageError } from '../text/words.ts';
import { readIdentities } from './age/keys.ts';
import { decrypted } from './age/streams.ts';
import { ByteReader } from './byte-reader.ts';
import type { Choice } from './choose-backup.ts';
import { chooseBackup } from './choose-backup.ts';
import { detailOf } from './file-error.ts';
import { backupsAmong } from './names.ts';
import type { PlaceOptions } from './open-place.ts';
import { instanceRoleFlag, isPlace, isS3Url, openPlace, parsePlaceOptions } from './open-place.ts';
import { MissingFile } from './place.ts';
import { withProgress } from './progress.ts';

export interface Source extends Choice, PlaceOptions {
  /** A file, a place, an object in S3, or "-" for standard input. */
  readonly file: string;
  readonly identityFiles?: readonly string[] | undefined;
}

type Read = () => AsyncIterable<Uint8Array>;

interface Found {
  readonly file: string;
  /** Present for an object in S3. */
  readonly download?: Read;
}

export const sourceFlags: readonly FlagSpec[] = [
  { name: '--identity', value: 'FILE', summary: 'decrypt with the keys in this file of age-keygen; refuses plaintext' },
  {
    name: '--before',
    value: 'TIME',
    summary: 'choose the last backup before a time, such as 2h or 2030-01-31T09:00:00Z',
  },
  { name: '--cluster-id', value: 'ID', summary: 'choose among the backups of this cluster' },
  instanceRoleFlag,
];

export function parseSource(given: Given, word: Word): Source {
  const { flags, flagValues } = given;
  const file = fileNameOf(word);
  const identityFiles = flagValues.get('--identity')?.map(fileNameOf);
  if (file === '-' && identityFiles?.includes('-'))
    throw new UsageError('standard input cannot carry both the backup and --identity; name a file for one of them');
  const before = flags.get('--before');
  return {
    file,
    identityFiles,
    clusterId: flags.get('--cluster-id')?.text,
    beforeMs: before && parseTime(before),
    ...parsePlaceOptions(given),
  };
}

function parseTime({ text }: Word): number {
  try {
    return momentOf(text, Date.now());
  } catch (error) {
    throw new UsageError(`--before: ${detailOf(error)}`);
  }
}

/**
 * `use` gets the chosen backup and its name. It must finish the first pass before it begins another. An object is
 * downloaded once, so that neither an outage of the store nor pruning interrupts a restore that has begun to write.
 */
export async function withBackup<T>(
  source: Source,
  context: CommandContext,
  use: (read: Read, file: string) => Promise<T>,
): Promise<T> {
  const identities = await readIdentities(source.identityFiles ?? [], context);
  const { file, download } = await find(source, context);
  let passes = 0;
  const decrypt = (read: Read): AsyncIterable<Uint8Array> => {
    passes += 1;
    return passes === 1 ? firstPass(read(), identities, context) : decrypted(read(), identities);
  };
  const useStored = (read: Read) => use(() => decrypt(read), file);
  return download === undefined ? readRepeatedly(file, context, useStored) : withSpool(download(), useStored);
}

/** Opens the chosen backup for a single pass, which needs no temporary file. */
export async function openBackup(
  source: Source,
  context: CommandContext,
): Promise<{ file: string; chunks: AsyncIterable<Uint8Array> }> {
  const identities = await readIdentities(source.identityFiles ?? [], context);
  const { file, download } = await find(source, context);
  const stored = download?.() ?? readOnce(file, context);
  return { file, chunks: firstPass(stored, identities, context) };
}

/** Shows progress. */
function firstPass(
  stored: AsyncIterable<Uint8Array>,
  identities: readonly string[],
  context: CommandContext,
): AsyncIterable<Uint8Array> {
  return decrypted(withProgress(stored, 'checking', context.onProgress), identities);
}

async function find(source: Source, context: CommandContext): Promise<Found> {
  const { file } = source;
  const hasChoice = source.beforeMs !== undefined || source.clusterId !== undefined;
  if (!(await isPlace(file))) {
    if (hasChoice)
      throw new UsageError(
        `--before and --cluster-id choose among the backups of a folder, and ${file} is not a folder`,
      );
    return { file };
  }
  const place = await openPlace(file, source, context);
  const backups = backupsAmong(await place.list());
  const object = backups.length === 0 && !hasChoice ? await findObject(source, context) : undefined;
  if (object !== undefined) return object;
  const { name, clusterId, timeMs } = await chooseBackup(file, place, backups, source, context);
  const hasPrevious = backups.some((other) => other.clusterId === clusterId && other.timeMs < timeMs);
  const alternative = hasPrevious ? `; --before ${new Date(timeMs).toJSON()} chooses the previous one` : '';
  if (!context.isJson) context.output.notice(`reading ${place.locate(name)}${alternative}`);
  return { file: place.locate(name), ...(isS3Url(file) && { download: () => place.read(name) }) };
}

/** Undefined unless the URL names an object in S3. */
async function findObject(source: Source, context: CommandContext): Promise<Found | undefined> {
  const url = source.file;
  const [, parent, name] = /^(s3:\/\/.+\/)([^/]+)$/i.exec(url) ?? [];
  if (parent === undefined || name === undefined) return undefined;
  const place = await openPlace(parent, source, context);
  const reader = new ByteReader(place.read(name));
  try {
    // Some stores present a folder as an empty object.
    return (await reader.isAtEnd()) ? undefined : { file: url, download: () => place.read(name) };
  } catch (error) {
    if (error instanceof MissingFile) return undefined;
    throw error;
  } finally {
    await reader.close();
  }
}
