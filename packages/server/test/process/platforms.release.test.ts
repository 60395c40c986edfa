/** A real server that takes itself to be on another platform. sync.ci.test.ts checks the order of its system calls. */
import { expect, it } from 'vitest';
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { asPlatform, isPosix } from '@kvorum/test-support/servers/platform';
import { SMALL } from '@kvorum/test-support/servers/stopped-cluster';

it.runIf(isPosix).each(['darwin', 'win32'] as const)(
  'as on %s, a server starts, keeps a second one out, and has its data after a crash',
  async (platform) => {
    const nodeOptions = asPlatform(platform);
    const cluster = await Cluster.form(testBench(), 1, { ...SMALL, nodeOptions });
    await cluster.client().put('key', 'value');

    const second = cluster.bench.startWith({ nodeOptions }, '-p', '0', '--data-dir', cluster.node(0).directory);
    expect(await second.exit()).toEqual({ code: 1, signal: null });
    expect(second.output).toContain(`is in use by process ${cluster.server(0).pid}`);

    await cluster.server(0).end('SIGKILL');
    cluster.start(0);
    await cluster.healthy();
    expect((await cluster.client().get('key'))?.value).toBe('value');
  },
);
