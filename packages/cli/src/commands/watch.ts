/**
 * `watch`: prints events no faster than they are read, and at the end the cursor to resume from.
 *
 * Invariant: that cursor is never ahead of the events that were written.
 */
import type { WatchEvent } from '@kvorum/client';
import { showDuration } from '@kvorum/common';
import type { Given } from '../arguments/command-arguments.ts';
import { checkCount } from '../arguments/command-arguments.ts';
import { keyArgument, sections } from '../arguments/command-spec.ts';
import type { CommandContext } from '../command.ts';
import { connectOnce, defineCommand, isWritten } from '../command.ts';
import { exitStatus } from '../process/exit-status.ts';
import type { Message, Report } from '../output/report.ts';
import { bytesToJson, showBytes } from '../text/show-bytes.ts';
import { showValue, valueToJson } from '../text/show-value.ts';

export const watch = defineCommand({
  name: 'watch',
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
  mode: 'foreground',
  hasForms: true,
  parse: parseWatch,
  run: printWatch,
});

interface WatchCommand {
  readonly target: { readonly key: Uint8Array } | { readonly prefix: Uint8Array };
  readonly from: string | undefined;
  readonly start: 'now' | 'state';
}

function parseWatch(given: Given): WatchCommand {
  const { operands, flags } = given;
  const isPrefix = flags.has('--prefix');
  if (!isPrefix || operands.length > 0) checkCount(given, 1, isPrefix ? 'watch PREFIX --prefix' : 'watch KEY');
  const bytes = operands[0]?.bytes ?? new Uint8Array();
  return {
    target: isPrefix ? { prefix: bytes } : { key: bytes },
    from: flags.get('--from')?.text,
    start: flags.has('--state') ? 'state' : 'now',
  };
}

async function printWatch({ target, from, start }: WatchCommand, context: CommandContext): Promise<Report> {
  const { client, signal, output, print } = context;
  await connectOnce(context);
  const watch = client.watch({ ...target, from, start, signal });
  // The iterator throws the same error.
  watch.ready.then(
    () => output.notice(`watching ${describeTarget(target)} until Ctrl-C`),
    () => undefined,
  );
  let written: WatchEvent | undefined;
  let isBehind = false;
  const printCursor = (): void => {
    const cursor = isBehind ? (written?.cursor ?? from) : watch.cursor;
    if (cursor === undefined || output.broken.aborted) return;
    print({ json: { command: 'watch', event: 'stopped', cursor }, notices: [`to resume: --from ${cursor}`] });
  };
  try {
    for await (const event of watch) {
      print(messageOf(event));
      isBehind = !(await isWritten(context));
      if (isBehind) break;
      written = event;
    }
  } catch (error) {
    if (!signal.aborted) {
      if (written !== undefined) printCursor();
      throw error;
    }
  }
  printCursor();
  return { status: exitStatus.interrupted };
}

function describeTarget(target: WatchCommand['target']): string {
  if ('key' in target) return `the key "${showBytes(target.key)}"`;
  return target.prefix.length === 0 ? 'all keys' : `the prefix "${showBytes(target.prefix)}"`;
}

function messageOf(event: WatchEvent): Message {
  const json = (fields: object = {}) => ({ command: 'watch', event: event.type, ...fields, cursor: event.cursor });
  switch (event.type) {
    case 'put':
    case 'delete':
    case 'expired': {
      const { key, version, revision, group } = event;
      const written = event.type === 'put' ? event : {};
      const value = showValue(written);
      const fields = {
        ...bytesToJson('key', key),
        ...valueToJson(written),
        version,
        revision,
        group,
      };
      const columns = [event.type, showBytes(key), ...(value === undefined ? [] : [value])];
      return { json: json(fields), lines: [columns.join('\t')] };
    }
    case 'synced':
      return { json: json(), notices: ['synced: the current keys have been printed; changes follow'] };
    case 'stale': {
      const { groups, ageMs } = event;
      const which = groups.length === 1 ? `group ${groups[0]}` : `${groups.length} groups`;
      const notice = `stale: no confirmation from ${which} for ${showDuration(ageMs)}; changes may be delayed`;
      return { json: json({ groups, ageMs }), notices: [notice] };
    }
    case 'resumed':
      return { json: json(), notices: ['resumed: the watch is up to date again'] };
    case 'reset': {
      const { reason, group } = event;
      const notice = `reset (${reason}): changes were missed; forget the earlier lines, the current keys follow`;
      return { json: json({ reason, group }), notices: [notice] };
    }
  }
}
