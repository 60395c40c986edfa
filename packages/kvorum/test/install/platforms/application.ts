/** The tools, the tarball and the application of the tests in this folder. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { onTestFinished } from 'vitest';
import type { Bench } from '@kvorum/test-support/servers/bench';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { install, root, run, version } from '../project.ts';

/** A module whose `use(location)` needs each program of the server: the storage thread and the Lua engine. */
export const USE_STORE = `
  import { once } from 'node:events';
  import { connect } from 'node:net';
  import { open } from 'kvorum/local';

  export async function use(location) {
    const db = await open(location, { redis: true, timeoutMs: ${WAIT_MS_MAX} });
    await db.put('city', 'Lund');
    const { port, password } = new URL(db.redisUrl);
    const redis = connect(port, '127.0.0.1');
    redis.write('AUTH ' + password + '\\r\\n');
    await once(redis, 'data');
    redis.write('EVAL "return 7" 0\\r\\n');
    const [reply] = await once(redis, 'data');
    redis.destroy();
    const { text } = await db.get('city');
    await db.close();
    return text + ' ' + String(reply).trim();
  }`;
export const USED = 'Lund :7';

/** Returns the path of the tarball. */
export async function pack(bench: Bench): Promise<string> {
  const flags = ['--ignore-scripts', '--workspace', 'packages/kvorum', '--pack-destination', bench.directory('.')];
  await run(root, 'npm', ['pack', ...flags]);
  return bench.directory(`kvorum-${version}.tgz`);
}

/** A missing tool fails the tests instead of skipping them, because a skipped file counts as passed. */
export async function installTools(project: string, ...tools: string[]): Promise<void> {
  await install(project, '--ignore-scripts', ...tools).catch((cause: unknown) => {
    throw new Error(`NOT RUN: npm cannot install ${tools.join(' ')}`, { cause });
  });
}

export function writeFiles(project: string, files: Record<string, string>): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(path.dirname(path.join(project, name)), { recursive: true });
    writeFileSync(path.join(project, name), text);
  }
}

/** Runs a command until the test ends, and then stops it with its descendants. */
export function keepRunning(cwd: string, [program, ...args]: readonly string[]): void {
  const env = { ...process.env, NODE_PATH: '' };
  const child = spawn(program, args, { cwd, env, detached: true, stdio: ['ignore', 'pipe', 'inherit'] });
  const closed = once(child, 'close');
  child.stdout.resume();
  onTestFinished(async () => {
    if (child.exitCode === null) process.kill(-child.pid, 'SIGKILL');
    await closed;
  });
}

export async function untilAnswered(url: string): Promise<void> {
  await until(`a success of ${url}`, WAIT_MS_MAX, async () => (await fetch(url)).ok);
}
