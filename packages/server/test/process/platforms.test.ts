/** A real server that takes itself to be on another platform. sync.test.ts checks the order of its system calls. */
import { expect, it } from 'vitest';
import { testBench } from './support/bench.ts';
import { Cluster } from './support/cluster.ts';
import { asPlatform, isPosix } from './support/platform.ts';
import { SMALL } from './support/stopped-cluster.ts';

it.runIf(isPosix).each(['darwin', 'win32'] as const)(
  'as on %s, a server starts, keeps a second one out, and has its data after a crash',
  async (platform) => {
    const cluster = await Cluster.plan(testBench(), 1, SMALL);
    const start = (...flags: string[]) =>
      cluster.bench.startWith({ nodeOptions: asPlatform(platform) }, ...(cluster.commands[0] ?? []), ...flags);
    cluster.servers[0] = start();
    await cluster.healthy();
    await cluster.client().put('key', 'value');

    const second = start('-p', '0');
    expect(await second.exit()).toEqual({ code: 1, signal: null });
    expect(second.output).toContain(`is in use by process ${cluster.server(0).pid}`);

    await cluster.server(0).end('SIGKILL');
    cluster.servers[0] = start();
    await cluster.healthy();
    expect((await cluster.client().get('key'))?.value).toBe('value');
  },
);
