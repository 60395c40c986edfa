/**
 * Parsers of the flags that all commands which connect to a cluster share.
 */
import { InvalidArgumentError } from 'commander';
import { parseSeed } from '@kvorum/client';

export function collectServers(text: string, before: string[] = []): string[] {
  const servers = text.split(',').map((part) => part.trim());
  for (const server of servers) {
    if (parseSeed(server) === undefined) {
      throw new InvalidArgumentError(`"${server}" is not HOST:PORT with a port from 1 to 65535.`);
    }
  }
  return [...before, ...servers];
}

export function parseTimeout(text: string): number {
  const timeoutMs = /^\d+$/.test(text) ? Number(text) : 0;
  if (timeoutMs >= 1) return Math.min(timeoutMs, Number.MAX_SAFE_INTEGER);
  throw new InvalidArgumentError('A timeout is a whole number of milliseconds from 1.');
}
