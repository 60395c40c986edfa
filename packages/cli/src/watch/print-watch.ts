/**
 * Runs `watch`: prints events no faster than they are read, and at the end the cursor to resume from.
 *
 * Invariant: that cursor is never ahead of the events that were written.
 */
import type { Client, WatchEvent } from '@kvorum/client';
import { showDuration } from '@kvorum/common';
import { exitStatus } from '../exit-status.ts';
import { bytesToJson } from '../json-printer.ts';
import type { Foreground, Message } from '../report.ts';
import { isWritten } from '../report.ts';
import { showBytes } from '../show-bytes.ts';
import type { WatchCommand } from './watch-command.ts';

export async function printWatch(client: Client, command: WatchCommand, foreground: Foreground): Promise<number> {
  const { signal, output, print } = foreground;
  const { target, from, start } = command;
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
      isBehind = !(await isWritten(foreground));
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
  return exitStatus.interrupted;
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
      const value = event.type === 'put' ? event.value : undefined;
      const fields = {
        ...bytesToJson('key', key),
        ...(value && bytesToJson('value', value)),
        version,
        revision,
        group,
      };
      const columns = [event.type, showBytes(key), ...(value ? [showBytes(value)] : [])];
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
