/**
 * `mget`: reads several keys.
 */
import type { Client, GetOptions } from '@kvorum/client';
import type { CommandSpec } from '../command-spec.ts';
import { keyArgument, readFlags, sections } from '../command-spec.ts';
import { exitStatus } from '../exit-status.ts';
import { bytesToJson } from '../json-printer.ts';
import type { Report } from '../report.ts';
import { showBytes } from '../show-bytes.ts';

export const mgetSpec: CommandSpec = {
  name: 'mget',
  aliases: [],
  section: sections.data,
  summary: 'print several keys with their values',
  arguments: [{ ...keyArgument, repeats: true }],
  flags: readFlags,
  example: 'mget city country',
  details: [
    'Each line holds a key, a tab and the value. Absent keys are named on standard error, and the exit status is 3.',
    'The keys are read independently. For values from one point in time, use "get" in a transaction ("help txn").',
  ],
};

export async function getMany(client: Client, keys: readonly Uint8Array[], options: GetOptions): Promise<Report> {
  const values = await client.getMany(keys, options);
  const entries = keys.map((key, index) => ({ key, found: values[index] }));
  const notices = entries.flatMap(({ key, found }) => (found ? [] : [`not found: ${showBytes(key)}`]));
  return {
    type: 'report',
    json: {
      command: 'mget',
      results: entries.map(({ key, found }) => ({
        ...bytesToJson('key', key),
        found: found !== undefined,
        ...(found && { ...bytesToJson('value', found.value), version: found.version }),
      })),
    },
    lines: entries.flatMap(({ key, found }) => (found ? [`${showBytes(key)}\t${showBytes(found.value)}`] : [])),
    notices,
    status: notices.length === 0 ? exitStatus.done : exitStatus.mismatch,
  };
}
