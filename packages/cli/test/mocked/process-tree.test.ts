/** A process that gets the pid of a former descendant does not belong to the program of `lock`. */
import type { ChildProcess } from 'node:child_process';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { ProcessEntry } from '../../src/locks/process-list.ts';
import { identityOf, listProcesses } from '../../src/locks/process-list.ts';
import { ProcessTree } from '../../src/locks/process-tree.ts';
import { WATCHDOG_SCRIPT } from '../../src/locks/watchdog.ts';

vi.mock('../../src/locks/process-list.ts', { spy: true });

test('the tree keeps an orphaned descendant, but not an unrelated process with a reused pid', () => {
  const running = { exitCode: null, signalCode: null } as ChildProcess;
  const tree = new ProcessTree(running, { pid: 10, mark: 'MARK=1', sharedGroup: undefined });
  const look = (...others: ProcessEntry[]) => {
    vi.mocked(listProcesses).mockReturnValueOnce(others);
    return tree
      .look()
      .map(({ pid }) => pid)
      .sort();
  };
  const orphan = { pid: 11, parent: 1, group: 11, started: '100' };
  const ended = { pid: 12, parent: 10, group: 10, started: '100' };
  expect(look({ ...orphan, parent: 10 }, ended)).toEqual([10, 11, 12]);
  expect(look(orphan, { pid: 12, parent: 1, group: 12, started: '900' })).toEqual([10, 11]);
});

test.runIf(process.platform === 'linux')('the watchdog kills an orphan, but spares a reused pid', async () => {
  const start = () => {
    const child = spawn('sleep', ['60'], { detached: true });
    onTestFinished(() => void child.kill('SIGKILL'));
    const entry = listProcesses().find(({ pid }) => pid === child.pid) as ProcessEntry;
    return { child, entry, ended: once(child, 'exit') };
  };
  const [program, orphan, stranger] = [start(), start(), start()];
  const known = [program.entry, orphan.entry, { ...stranger.entry, started: '1' }].map(identityOf);
  const watchdog = spawn('/bin/sh', ['-c', WATCHDOG_SCRIPT, 'watchdog', '0', '0']);
  watchdog.stdin.end(`${program.entry.pid} MARK=1 none\n${known.join(' ')}\n`);
  await once(watchdog, 'exit');
  stranger.child.kill('SIGUSR2');
  const ends = await Promise.all([program.ended, orphan.ended, stranger.ended]);
  expect(ends.map(([, signal]) => signal as string)).toEqual(['SIGTERM', 'SIGTERM', 'SIGUSR2']);
});
