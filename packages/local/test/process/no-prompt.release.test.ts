/** `kvorum local --no-prompt`, as scripts use it. */
import { text } from 'node:stream/consumers';
import { connect } from '@kvorum/client';
import { describe, expect, it } from 'vitest';
import { RespClient } from '@kvorum/test-support/redis/resp-client';
import { isLinux } from '@kvorum/test-support/servers/platform';
import { temporaryDirectory } from '@kvorum/test-support/temporary-directory';
import { PATIENCE, startLocal } from './local-run.ts';

/** Starts it with an input that has ended, and waits for its announcement. */
async function serving(...flags: string[]) {
  const run = startLocal({ flags: ['--no-prompt', ...flags] });
  run.child.stdin.end('put typed 1\n');
  const output = await run.prints(/^Ready: .*\n/m);
  return { ...run, output, valueOf: (label: string) => new RegExp(`^${label}: (.*)$`, 'm').exec(output)?.[1] ?? '' };
}

describe.runIf(isLinux)('kvorum local --no-prompt', () => {
  it.each(['SIGTERM', 'SIGINT'] as const)('ignores its input and a SIGHUP, and serves until %s', async (signal) => {
    const { child, ended, output, valueOf } = await serving();
    expect(output).toMatch(/^Ready: kvorum:\/\/(?:127\.0\.0\.1:\d+,?){3}\n$/);
    child.kill('SIGHUP');
    const client = await connect(valueOf('Ready'));
    await client.put('a', '1');
    expect(await client.get('typed')).toBeUndefined();
    await client.close();
    child.kill(signal);
    expect(await ended).toEqual({ by: 0, left: [] });
  });

  it('restarts a server after its output is closed, and leaves none after its own SIGKILL', async () => {
    const { child, servers } = await serving();
    child.stdout.destroy();
    child.stderr.destroy();
    const [killed] = servers();
    process.kill(killed!, 'SIGKILL');
    await expect.poll(() => servers().filter((pid) => pid !== killed), PATIENCE).toHaveLength(3);
    child.kill('SIGKILL');
    await expect.poll(servers, PATIENCE).toEqual([]);
  });

  it('exits with 1 and announces nothing if its Redis port is taken', async () => {
    const { valueOf } = await serving('--redis-port', '0');
    const second = startLocal({ flags: ['--no-prompt', '--redis-port', new URL(valueOf('Redis')).port] });
    expect(await text(second.child.stdout)).toBe('');
    expect(await second.ended).toEqual({ by: 1, left: [] });
    await second.says('cannot start the cluster');
  });

  it.each([
    ['a single leader if it began with a Redis port', ['--redis-port', '0'], {}],
    ['even leaders if it began without one', [], undefined],
  ])('has %s', async (_, firstFlags, singleLeader) => {
    const cwd = temporaryDirectory();
    for (const flags of [firstFlags, ['--redis-port', '0']]) {
      const run = startLocal({ cwd, flags: ['--no-prompt', ...flags] });
      const client = await connect(/^Ready: (.*)$/m.exec(await run.prints(/^Ready: .*\n/m))?.[1]);
      await client.cluster.progress();
      expect(client.layout?.singleLeader).toEqual(singleLeader);
      await client.close();
      run.child.kill('SIGTERM');
      await run.ended;
    }
  });

  it('prints a Redis port for each node, and all of them serve at once', async () => {
    const { valueOf } = await serving('--redis-port', '0');
    const ports = valueOf('Sentinels')
      .split(',')
      .map((address) => Number(address.split(':')[1]));
    expect(new Set(ports).size).toBe(3);
    expect(valueOf('Redis')).toBe(`redis://127.0.0.1:${ports[0]}`);
    expect(valueOf('Redis for caches')).toBe(`${valueOf('Redis')}/1`);
    for (const port of ports) {
      using redis = await RespClient.open(port);
      expect(await redis.call('set', 'a', '1')).toBe('+OK\r\n');
      expect(await redis.call('sentinel', 'get-master-addr-by-name', 'kvorum')).toContain('127.0.0.1');
    }
  });
});
