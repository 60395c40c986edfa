/**
 * The syntax of `watch`.
 */
import type { Given } from '../command-arguments.ts';
import { checkCount } from '../command-arguments.ts';
import type { CommandSpec } from '../command-spec.ts';
import { keyArgument, sections } from '../command-spec.ts';

export const watchSpec: CommandSpec = {
  name: 'watch',
  aliases: [],
  section: sections.watch,
  summary: 'print each change of a key or a prefix, until Ctrl-C',
  arguments: [keyArgument],
  flags: [
    { name: '--prefix', summary: 'watch every key that begins with KEY; without KEY, every key' },
    { name: '--state', summary: 'begin with the current keys and values; ignored with --from' },
    { name: '--from', value: 'CURSOR', summary: 'resume an earlier watch of the same keys' },
  ],
  example: 'watch config/ --prefix --state',
  details: [
    'Each line holds "put", "delete" or "expired", a tab and the key; after "put", another tab and the value.',
    'Changes come in order within a partition, without gaps or duplicates. Ctrl-C prints a cursor for --from.',
    '',
    'These events go to standard error, or with --json to standard output like the changes:',
    '  synced   the current keys have all been printed',
    '  stale    the watch cannot confirm that it is up to date, and keeps trying; "resumed" follows',
    '  reset    changes were missed: forget the earlier lines, the current keys follow',
  ],
};

export interface WatchCommand {
  readonly name: 'watch';
  readonly target: { readonly key: Uint8Array } | { readonly prefix: Uint8Array };
  readonly from: string | undefined;
  readonly start: 'now' | 'state';
}

export function parseWatch(given: Given): WatchCommand {
  const { operands, flags } = given;
  const isPrefix = flags.has('--prefix');
  if (!isPrefix || operands.length > 0) checkCount(given, 1, isPrefix ? 'watch PREFIX --prefix' : 'watch KEY');
  const bytes = operands[0]?.bytes ?? new Uint8Array();
  return {
    name: 'watch',
    target: isPrefix ? { prefix: bytes } : { key: bytes },
    from: flags.get('--from')?.text,
    start: flags.has('--state') ? 'state' : 'now',
  };
}
