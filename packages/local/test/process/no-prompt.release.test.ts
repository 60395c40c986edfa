/** `kvorum local --no-prompt`, as scripts use it. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { connect } from '@kvorum/client';
import { describe, expect, it, onTestFinished } from 'vitest';
import { RespClient } from '@kvorum/test-support/redis/resp-client';
import { isLinux } from '@kvorum/test-support/servers/platform';
import { temporaryDirectory } from '@kvorum/test-support/temporary-directory';
import { KVORUM, PATIENCE, startLocal } from './local-run.ts';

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

  it.each(['run db', 'exec -- kvorum local -p 0 --no-prompt'])('stops with npm %s', async (command) => {
    const cwd = temporaryDirectory();
    mkdirSync(path.join(cwd, 'node_modules/.bin'), { recursive: true });
    symlinkSync(KVORUM, path.join(cwd, 'node_modules/.bin/kvorum'));
    // The second command keeps any shell from replacing itself with the first.
    const scripts = { db: 'kvorum local -p 0 --no-prompt; true' };
    writeFileSync(path.join(cwd, 'package.json'), JSON.stringify({ scripts }));
    const npm = spawn('npm', ['--silent', '--offline', '--no-update-notifier', ...command.split(' ')], {
      cwd,
      detached: true,
    });
    let isClosed = false;
    npm.on('close', () => (isClosed = true));
    onTestFinished(() => {
      if (!isClosed) process.kill(-npm.pid!, 'SIGKILL');
    });
    await once(npm.stdout, 'data');
    npm.kill('SIGTERM');
    await expect.poll(() => isClosed, PATIENCE).toBe(true);
  });

  it('hides the folder of an earlier release from Git', async () => {
    const cwd = temporaryDirectory();
    mkdirSync(path.join(cwd, '.kvorum/local'), { recursive: true });
    await startLocal({ cwd, flags: ['--no-prompt'] }).prints(/^Ready: /m);
    expect(existsSync(path.join(cwd, '.kvorum/local/.gitignore'))).toBe(true);
  });

  it('exits with 1 and announces nothing if its Redis port is taken', async () => {
    const { valueOf } = await serving('--redis-port', '0');
    const second = startLocal({ flags: ['--no-prompt', '--redis-port', new URL(valueOf('Redis')).port] });
    expect(await text(second.child.stdout)).toBe('');
    expect(await second.ended).toEqual({ by: 1, left: [] });
    await second.says('cannot start the cluster');
  });

  it('prints a Redis port for each node, and all of them serve at once', async () => {
    const { valueOf } = await serving('--redis-port', '0');
    const ports = valueOf('Sentinels')
      .split(',')
      .map((address) => Number(address.split(':')[1]));
    expect(new Set(ports).size).toBe(3);
    expect(valueOf('Redis')).toBe(`redis://127.0.0.1:${ports[0]}`);
    for (const port of ports) {
      using redis = await RespClient.open(port);
      expect(await redis.call('set', 'a', '1')).toBe('+OK\r\n');
      expect(await redis.call('sentinel', 'get-master-addr-by-name', 'kvorum')).toContain('127.0.0.1');
    }
  });
});
