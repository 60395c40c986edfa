/** What the steps of one partial restore share. */
import type { BackupFacts, Bounds } from '@kvorum/client/internal';
import type { Layout } from '@kvorum/common';
import { nameStartOf } from '@kvorum/common/internal';
import type { Target } from '@kvorum/redis/internal';
import { databasePrefix, toBytes } from '@kvorum/redis/internal';
import type { PartOptions } from './options.ts';
import type { Progress } from './progress.ts';
import type { SavedPart } from './saved-part.ts';

/** Bounds the memory of a partial restore, and the delay that it causes for other clients. */
export const IN_FLIGHT_MAX: Required<Bounds> = { writes: 500, bytes: 1024 * 1024 };

export interface Job {
  readonly options: PartOptions;
  readonly backup: BackupFacts;
  readonly part: SavedPart;
  readonly layout: Layout;
  readonly target: Target;
  readonly progress: Progress;
}

/** Returns the prefix that the selected keys have in the cluster. */
export function storedPrefixOf({ database, prefix }: PartOptions): Buffer {
  return Buffer.concat([toBytes(databasePrefix(database)), prefix]);
}

/** Returns a key's name within its database. */
export function nameOf(key: string): Buffer {
  const bytes = toBytes(key);
  return bytes.subarray(nameStartOf(bytes));
}
