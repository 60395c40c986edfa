/** Starts real servers on a copy of a fixture. */
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { Client } from '@kvorum/client';
import { connect } from '@kvorum/client';
import { LocalCluster } from '@kvorum/local';
import { test } from 'vitest';
import type { Contents } from '@kvorum/test-support/fixture';
import { hex } from '@kvorum/test-support/fixture';

export const PROGRAM = fileURLToPath(new URL('../../../bin/kvorum.js', import.meta.url));
const SERVER = fileURLToPath(new URL('../../../bin/server.js', import.meta.url));
export const LOCAL = '.kvorum/local';

/** Each test has a working directory of its own, so that tests can overlap while their clusters start. */
export const it = test.extend<{ cwd: string; at: (name: string) => string; local: (input: string) => Promise<string> }>(
  {
    cwd: async ({ onTestFinished }, use) => {
      const cwd = mkdtempSync(path.join(tmpdir(), 'kvorum-data-'));
      onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
      mkdirSync(path.join(cwd, LOCAL), { recursive: true });
      await use(cwd);
    },
    at: ({ cwd }, use) => use((name) => path.join(cwd, LOCAL, name)),
    local: ({ cwd }, use) =>
      use(async (input) => {
        const running = promisify(execFile)(process.execPath, [PROGRAM, 'local', '-p', '0'], { cwd });
        running.child.stdin?.end(input);
        return (await running).stdout;
      }),
  },
);

export const valuesOf = (contents: Contents) =>
  new Map(Object.entries(contents).map(([key, { value }]) => [key, value]));

/** Starts a cluster on the directory and reads all of it. */
export async function served(
  directory: string,
  {
    after,
    prepare,
  }: { after?: string; prepare?: (client: Client, addresses: readonly string[]) => Promise<unknown> } = {},
) {
  const cluster = await LocalCluster.start(directory, { firstPort: 0, program: SERVER });
  try {
    await cluster.ready();
    await using client = await connect({ servers: cluster.addresses, timeoutMs: 30_000, after });
    await prepare?.(client, cluster.addresses);
    const found: Contents = {};
    for await (const { key, version, value } of client.scan({
      level: after === undefined ? 'linearizable' : 'session',
    }))
      found[hex(key)] = { version, value: hex(value) };
    return found;
  } finally {
    await cluster.stop();
  }
}
