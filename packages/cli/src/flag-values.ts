/**
 * Parsers of the flags that all commands which connect to a cluster share.
 */
import type { Command } from 'commander';
import { InvalidArgumentError } from 'commander';
import { parseSeed } from '@kvorum/client';
import { readDuration } from '@kvorum/common';
import { clientNameProblem } from '@kvorum/common/internal';

export function collectServers(text: string, before: string[] = []): string[] {
  const servers = text.split(',').map((part) => part.trim());
  for (const server of servers) {
    if (parseSeed(server) === undefined) {
      throw new InvalidArgumentError(`"${server}" is not HOST:PORT with a port from 1 to 65535.`);
    }
  }
  return [...before, ...servers];
}

/** Commander keeps only the last value of a flag that is not a list. That is harmless for a timeout or a read level. */
export function refuseRepeatedFlags(command: Command): void {
  for (const option of command.options) {
    if (!option.required || option.long === '--timeout' || option.long === '--level') continue;
    let first: string | undefined;
    command.on(`option:${option.name()}`, (value: string) => {
      first ??= value;
      if (value !== first && !Array.isArray(command.getOptionValue(option.attributeName())))
        command.error(`error: ${option.long} is given twice, with different values; give it once`);
    });
  }
  command.commands.forEach(refuseRepeatedFlags);
}

export function parseClientName(text: string): string {
  const problem = clientNameProblem(text);
  if (problem !== undefined) throw new InvalidArgumentError(`It ${problem}.`);
  return text;
}

export function parseTimeout(text: string): number {
  const timeoutMs = readDuration(text, 'ms') ?? 0;
  if (timeoutMs >= 1) return Math.min(Math.round(timeoutMs), Number.MAX_SAFE_INTEGER);
  throw new InvalidArgumentError(
    'A timeout is a duration from 1ms, such as 250ms or 10s, or a whole number of milliseconds.',
  );
}
