/** The library's check of a stored backup, which needs no cluster. Stateless. */
import { createReadStream } from 'node:fs';
import { KvorumError } from '@kvorum/common';
import { throwIfAborted } from '../calls/boundary/bridge.ts';
import { badRequest, checkSignal, describe } from '../calls/options/arguments.ts';
import { refuseUnknownOptions } from '../calls/options/unknown-options.ts';
import type { BackupOptions } from './backup.ts';
import { warningOf } from './backup.ts';
import type { BackupKind } from './check-backup.ts';
import { checkBackup } from './check-backup.ts';
import { missingPagesText } from '../attachments/missing-pages.ts';
import { keyCounts } from './key-counts.ts';

/**
 * A backup: the path of its file, its bytes, a stream of them, or a function that opens such a stream, as for
 * `restore`.
 */
export type BackupSource = string | URL | Uint8Array | AsyncIterable<Uint8Array> | (() => AsyncIterable<Uint8Array>);

/** The result of `verifyBackup`. */
export interface BackupSummary {
  /** The id of the cluster that was backed up. */
  readonly clusterId: string;
  /** When the backup began, in milliseconds since the epoch. */
  readonly madeMs: number;
  /** Whether the backup is of one instant. */
  readonly kind: BackupKind;
  /** The number of keys in the backup. Each page of a large Redis value counts as one. */
  readonly keys: number;
  /** The number of keys as `du` counts them, without those pages. Present if it differs from `keys`. */
  readonly userKeys?: number;
  /** Present if the backup is no snapshot, is a salvage, or was taken during an unfinished restore. */
  readonly warning?: string;
  /** Present if the backup was taken during an unfinished restore, and so may lack keys. */
  readonly isDuringRestore?: true;
}

/**
 * Reads a backup to its end and checks it, as `kvorum client verify FILE` does. It needs no server.
 *
 * @returns What the backup holds.
 * @throws `bad-request` if the backup is truncated or corrupt; `unsupported-version` for an unknown format;
 *   `invalid-value` if it lacks the members of a large Redis collection; `cancelled` if the signal fires. An error of
 *   the file or stream passes through.
 */
export async function verifyBackup(
  backup: BackupSource,
  options: Pick<BackupOptions, 'signal'> = {},
): Promise<BackupSummary> {
  refuseUnknownOptions('verifyBackup', options, { signal: true });
  const facts = await checkBackup(chunksOf(backup, checkSignal(options)));
  const { clusterId, madeMs, kind, keys, userKeys, missing, isDuringRestore } = facts;
  if (missing !== undefined) throw new KvorumError('invalid-value', missingPagesText(missing));
  const warning = warningOf(facts);
  return {
    clusterId,
    madeMs,
    kind,
    ...keyCounts(keys, userKeys),
    ...(warning !== undefined && { warning }),
    ...(isDuringRestore && { isDuringRestore }),
  };
}

async function* chunksOf(
  backup: BackupSource,
  signal: AbortSignal | undefined,
): AsyncGenerator<Uint8Array, void, undefined> {
  for await (const chunk of open(backup)) {
    throwIfAborted(signal, 'the check of the backup');
    if (!ArrayBuffer.isView(chunk)) throw badRequest('a backup is binary; open its stream without an encoding');
    yield chunk;
  }
}

function open(backup: BackupSource): AsyncIterable<Uint8Array> | Iterable<Uint8Array> {
  const source = typeof backup === 'function' ? backup() : backup;
  if (typeof source === 'string' || source instanceof URL) return createReadStream(source);
  if (ArrayBuffer.isView(source)) return [source];
  if (isIterable(source)) return source;
  throw badRequest(
    `to check a backup, call verifyBackup() with its path, its bytes or a stream, not ${describe(source)}`,
  );
}

function isIterable(value: unknown): boolean {
  return Symbol.asyncIterator in Object(value) || Symbol.iterator in Object(value);
}
