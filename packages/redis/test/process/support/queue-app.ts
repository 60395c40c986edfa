/** The processes of an application that prints `added N` or `failed N` for each job, and `ran N` when it has run. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { expect } from 'vitest';
import type { Bench } from '@kvorum/test-support/servers/bench';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';

/** Runs the commands in `folder`, which is beside this file. */
export function startApp(
  bench: Bench,
  name: string,
  folder: string,
  commands: string[][],
  variables: NodeJS.ProcessEnv,
) {
  let log = '';
  const children = commands.map(([file, ...args]) => {
    const cwd = fileURLToPath(new URL(folder, import.meta.url));
    const env = { ...process.env, ...variables };
    // A process group of its own lets the test end a worker's children too.
    const child = spawn(file, args, { cwd, env, detached: true });
    const exited = once(child, 'exit');
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (log += chunk));
    bench.atEnd(async () => {
      if (child.exitCode === null) process.kill(-(child.pid as number), 'SIGKILL');
      await exited;
    });
    return child;
  });
  const jobs = (verb: string) => Array.from(log.matchAll(new RegExp(`^${verb} (\\d+)`, 'gm')), ([, n]) => Number(n));
  return {
    name,
    jobs,
    log: () => log,
    errors: () => log.match(/(?:TRYAGAIN|UNKNOWN) .*/g) ?? [],
    async runsNewJobs() {
      const last = jobs('added').at(-1) ?? 0;
      const hasExited = () => children.some(({ exitCode }) => exitCode !== null);
      const hasRun = () => jobs('ran').some((number) => number > last + 10);
      const progress = () => `${jobs('added').length} added and ${jobs('ran').length} run`;
      const before = progress();
      const fail = () => {
        const output = log.replace(/^added.*\n/gm, '').slice(-5000);
        expect.fail(`${name} has run no new jobs, and went from ${before} to ${progress()}:\n${output}`);
      };
      await expect
        .poll(() => hasRun() || hasExited(), { timeout: WAIT_MS_MAX })
        .toBe(true)
        .catch(fail);
      if (hasExited()) fail();
    },
  };
}
