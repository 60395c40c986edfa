/** A real Redis on a loopback port, as the source of an import. */
import type { Client } from '@kvorum/client';
import { start } from '@kvorum/test-support/cli/cluster-session';
import { freePort } from '@kvorum/test-support/servers/bench';
import { startRedisServer } from './redis-server.ts';

export async function startImportSource(...serverFlags: string[]) {
  const port = await freePort();
  const server = await startRedisServer(
    '--port',
    `${port}`,
    '--bind',
    '127.0.0.1',
    '--databases',
    '20',
    ...serverFlags,
  );
  const url = `redis://127.0.0.1:${port}`;
  const importInto = (client: Client, flags: string[] = [], from = url) =>
    start(['import', from, ...flags], { client });
  return { ...server, port, url, importInto, redis: await server.open() };
}
