/** The commands besides `kvorum local` and `lock` that start processes. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { describe, expect, it, onTestFinished } from 'vitest';
import { isLinux } from '@kvorum/test-support/servers/platform';
import { temporaryDirectory } from '@kvorum/test-support/temporary-directory';

function parentOf(pid: string): number | undefined {
  try {
    return Number(/^PPid:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]);
  } catch {
    return undefined;
  }
}

describe.runIf(isLinux).each([
  ['kvorum/bin/kvorum.js', 'simulate --seeds 100 --jobs 2'],
  ['maelstrom/bin/kvorum-maelstrom.js', 'test -w broadcast --node-count 2 --time-limit 30'],
])('%s %s', (program, words) => {
  it.each(['SIGTERM', 'SIGHUP', 'SIGQUIT'] as const)('leaves no process behind after repeated %s', async (signal) => {
    const file = fileURLToPath(new URL(`../../../${program}`, import.meta.url));
    const child = spawn(process.execPath, [file, ...words.split(' ')], { cwd: temporaryDirectory(), stdio: 'ignore' });
    onTestFinished(() => void child.kill());
    const children = () => readdirSync('/proc').filter((pid) => parentOf(pid) === child.pid);
    await expect.poll(children, { timeout: 20_000 }).toHaveLength(2);
    const started = children();
    const repeating = setInterval(() => child.kill(signal), 1);
    await once(child, 'exit').finally(() => clearInterval(repeating));
    expect(started.filter((pid) => existsSync(`/proc/${pid}`))).toEqual([]);
    expect(child.exitCode).not.toBe(0);
  });
});
