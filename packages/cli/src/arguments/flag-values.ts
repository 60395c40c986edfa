/**
 * Parsers of the flags that all commands which connect to a cluster share.
 */
import { InvalidArgumentError } from 'commander';
import { parseSeed } from '@kvorum/client';
import { readDuration } from '@kvorum/common';
import { clientNameProblem } from '@kvorum/common/internal';

/** Leaves the check to `connectionOf`, because the error of a parser quotes the argument, and so a URL's token. */
export function collectServers(text: string, before: string[] = []): string[] {
  return [...before, text];
}

export function collectAddresses(text: string, before: string[] = []): string[] {
  const servers = text.split(',').map((part) => part.trim());
  for (const server of servers) {
    if (parseSeed(server) === undefined) {
      throw new InvalidArgumentError(`"${server}" is not HOST:PORT with a port from 1 to 65535.`);
    }
  }
  return [...before, ...servers];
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
