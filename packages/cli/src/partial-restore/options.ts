/** The flags that make `restore` a partial restore. */
import { isHidden } from '@kvorum/common/internal';
import type { Given } from '../arguments/command-arguments.ts';
import { numberFlag } from '../arguments/command-arguments.ts';
import type { FlagSpec } from '../arguments/command-spec.ts';
import { UsageError } from '../text/words.ts';

export const DATABASE_MAX = 15;

export interface PartOptions {
  readonly prefix: Uint8Array;
  readonly database: number;
  readonly overwrites: boolean;
  readonly deletes: boolean;
  /** Whether TTLs count from the first write, and not from the start of the backup. */
  readonly restartsTtls: boolean;
  readonly dryRun: boolean;
  readonly yes: boolean;
}

export const partFlags: readonly FlagSpec[] = [
  { name: '--prefix', value: 'PREFIX', summary: 'only create the missing keys with this prefix' },
  { name: '--database', value: 'N', summary: 'likewise in Redis database N; default: 0' },
  { name: '--overwrite', summary: 'with those: also replace keys that differ' },
  { name: '--delete', summary: 'with those: also delete keys that the backup lacks' },
  { name: '--dry-run', summary: 'with those: only show what would change' },
  { name: '--yes', summary: 'with those: do not ask for confirmation' },
];

/** Returns undefined for the restore of a whole backup. */
export function parsePart({ flags }: Given): PartOptions | undefined {
  const prefix = flags.get('--prefix')?.bytes;
  const database = numberFlag(flags, '--database', 0);
  if (prefix === undefined && database === undefined) {
    const stray = partFlags.find(({ name }) => flags.has(name));
    if (stray === undefined) return undefined;
    throw new UsageError(`${stray.name} needs --prefix or --database; "verify FILE" checks a whole backup`);
  }
  if (database !== undefined && database > DATABASE_MAX)
    throw new UsageError(`--database is 0 to ${DATABASE_MAX}, not ${database}`);
  // An unset shell variable must not select every application's keys.
  if (prefix?.length === 0)
    throw new UsageError(`the prefix is empty; to restore a whole database, pass --database ${database ?? 0} alone`);
  if (prefix !== undefined && isHidden(prefix))
    throw new UsageError('the prefix is that of hidden keys; choose a Redis database with --database');
  return {
    prefix: prefix ?? new Uint8Array(),
    database: database ?? 0,
    overwrites: flags.has('--overwrite'),
    deletes: flags.has('--delete'),
    restartsTtls: flags.has('--restart-ttls'),
    dryRun: flags.has('--dry-run'),
    yes: flags.has('--yes'),
  };
}
