import { once } from 'node:events';
import { existsSync, mkdirSync, renameSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { isLinux } from '@kvorum/test-support/servers/platform';
import { temporaryDirectory } from '@kvorum/test-support/temporary-directory';
import { startLocal } from './local-run.ts';

async function serving(nodeFlags: string[] = []) {
  const run = startLocal({ nodeFlags });
  await run.says('Dashboard:');
  expect(run.servers()).toHaveLength(3);
  return run;
}

describe.runIf(isLinux)('kvorum local leaves no server behind', () => {
  it('after SIGTERM together with the end of its input', async () => {
    const { child, ended } = await serving();
    child.stdin.end();
    child.kill('SIGTERM');
    expect(await ended).toEqual({ by: 'SIGTERM', left: [] });
  });

  it.each(['SIGINT', 'SIGHUP', 'SIGQUIT', 'SIGUSR2'] as const)(
    'after repeated %s, with paused servers',
    async (signal) => {
      const { child, servers, ended } = await serving();
      for (const pid of servers()) process.kill(pid, 'SIGSTOP');
      const repeating = setInterval(() => child.kill(signal), 5);
      expect(await ended.finally(() => clearInterval(repeating))).toEqual({ by: signal, left: [] });
    },
  );

  it('after its output is closed', async () => {
    const { child, ended } = await serving();
    child.stdout.destroy();
    child.stdin.write('put a 1\n');
    expect(await ended).toEqual({ by: 141, left: [] });
  });

  it('after its standard error is closed during the start', async () => {
    const { child, ended } = startLocal();
    child.stderr.destroy();
    child.stdin.end();
    expect(await ended).toMatchObject({ left: [] });
  });

  it('after a signal while nobody reads its output', async () => {
    const { child, ended } = await serving();
    child.stdin.write(`put a ${'x'.repeat(900_000)}\n`);
    await once(child.stdout, 'data');
    child.stdout.pause();
    child.stdin.write('get a\n');
    await once(child.stdout, 'readable');
    child.kill('SIGTERM');
    expect(await ended).toEqual({ by: 'SIGTERM', left: [] });
  });

  it('after a signal that the program of a lock handles first', async () => {
    const { child, says, ended } = await serving();
    child.stdin.write(
      `lock a -- sh -c 'trap "echo cleaned >&2; exit" TERM; echo holding >&2; tail -f /dev/null & wait'\n`,
    );
    await says('holding');
    child.kill('SIGTERM');
    expect(await ended).toEqual({ by: 'SIGTERM', left: [] });
    await says('cleaned');
  });

  it.each(['throw new Error("planted")', 'Promise.reject(new Error("planted"))'])(
    'after an uncaught %s',
    async (fault) => {
      const { child, says, ended } = await serving([
        '--import',
        `data:text/javascript,process.on("SIGURG", () => { ${fault} })`,
      ]);
      child.kill('SIGURG');
      expect(await ended).toEqual({ by: 1, left: [] });
      await says('Error: planted');
    },
  );

  it('after the second server cannot be started', async () => {
    const cwd = temporaryDirectory();
    mkdirSync(path.join(cwd, '.kvorum/local/n2/server.log'), { recursive: true });
    const { says, ended } = startLocal({ cwd });
    expect(await ended).toEqual({ by: 1, left: [] });
    await says('cannot start the cluster');
  });
});

it.runIf(isLinux)('the first run of kvorum local keeps its data after one node has lost its folder', async () => {
  const cwd = temporaryDirectory();
  const { child, says, ended } = startLocal({ cwd });
  await says('Dashboard:');
  renameSync(path.join(cwd, '.kvorum/local/n3'), path.join(cwd, 'lost'));
  child.stdin.end();
  await ended;
  expect(existsSync(path.join(cwd, '.kvorum/local/n1/FORMAT'))).toBe(true);
});
