/**
 * Starts the commands that print as they go, most of them until they are stopped.
 */
import type { Client } from '@kvorum/client';
import { keepLease } from './leases/keep-lease.ts';
import { holdLock } from './locks/hold-lock.ts';
import { observeElection } from './locks/observe-election.ts';
import type { ParsedCommand } from './parse-command.ts';
import type { Foreground } from './report.ts';
import { withSpinner } from './spinner.ts';
import type { ValueSource } from './value-source.ts';
import { printWatch } from './watch/print-watch.ts';

export type ForegroundCommand = Extract<
  ParsedCommand,
  { readonly name: 'export' | 'watch' | 'lock' | 'elect' } | { readonly action: 'keep' }
>;

export function isForeground(command: ParsedCommand): command is ForegroundCommand {
  return (
    ['export', 'watch', 'lock', 'elect'].includes(command.name) ||
    (command.name === 'lease' && command.action === 'keep')
  );
}

/** Returns the exit status. */
export async function runForeground(
  client: Client,
  command: ForegroundCommand,
  values: ValueSource,
  foreground: Foreground,
): Promise<number> {
  const { output, signal, timeoutMs } = foreground;
  if (command.name === 'export')
    return (await import('./transfer/export-keys.ts')).exportKeys(client, command, foreground);
  // These commands wait out an outage, but a wrong address must fail.
  if (client.layout === undefined)
    await withSpinner(output, 'connecting ...', () => client.ready({ signal, timeoutMs }));
  if (command.name === 'watch') return printWatch(client, command, foreground);
  if (command.name === 'lease') return keepLease(client, command.id, foreground);
  if ('observed' in command) return observeElection(client, command.observed, foreground);
  return holdLock(client, command, values, foreground);
}
