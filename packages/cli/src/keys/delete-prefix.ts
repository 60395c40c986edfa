/**
 * `delete PREFIX --prefix`: deletes a range of keys, in batches.
 */
import type { CallOptions, Client } from '@kvorum/client';
import { counted } from '../cluster/change-text.ts';
import type { Given } from '../command-arguments.ts';
import { checkCount } from '../command-arguments.ts';
import type { FlagSpec } from '../command-spec.ts';
import { patternHint } from '../hints.ts';
import { bytesToJson } from '../json-printer.ts';
import type { Report } from '../report.ts';
import { UsageError } from '../words.ts';

export const prefixFlags: readonly FlagSpec[] = [
  { name: '--prefix', summary: 'remove every key that begins with KEY, and print how many there were' },
  { name: '--all', summary: 'with --prefix, allow an empty prefix, which removes every key' },
];

export interface DeletePrefixCommand {
  readonly name: 'delete';
  readonly prefix: Uint8Array;
  readonly all: boolean;
}

export function parseDeletePrefix(given: Given): DeletePrefixCommand {
  const { operands, flags } = given;
  if (!flags.has('--prefix')) throw new UsageError('--all needs --prefix: delete "" --prefix --all');
  if (flags.has('--lock') || flags.has('--fencing-token'))
    throw new UsageError('delete --prefix is not atomic, so it cannot be guarded by a lock');
  if (operands.length > 1) checkCount(given, 1, 'delete PREFIX --prefix');
  const prefix = operands[0]?.bytes ?? new Uint8Array();
  const all = flags.has('--all');
  if (prefix.length === 0 && !all)
    throw new UsageError('an empty prefix would delete every key; add --all to confirm that; nothing was applied');
  return { name: 'delete', prefix, all };
}

export async function deletePrefix(
  client: Client,
  { prefix, all }: DeletePrefixCommand,
  call: CallOptions,
  tell: (progress: string) => void,
): Promise<Report> {
  const onProgress = (deleted: number): void => tell(`delete: ${counted(deleted, 'key')}`);
  const { deleted } = await client.deletePrefix(prefix, { ...call, all, onProgress });
  const hint = deleted === 0 ? patternHint('delete', prefix, '--prefix') : undefined;
  return {
    type: 'report',
    json: { command: 'delete', ...bytesToJson('prefix', prefix), deleted },
    lines: [`OK ${counted(deleted, 'key')} deleted`],
    notices: hint === undefined ? [] : [hint],
  };
}
