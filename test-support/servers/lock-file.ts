/** A lock among the processes that run test files. The lock's file has the pid of its holder. */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { until } from './deadline.ts';

const HOLD_MS_MAX = 900_000;

export async function withLock(file: string, work: () => Promise<void>): Promise<void> {
  mkdirSync(path.dirname(file), { recursive: true });
  await until(`release of ${file}`, HOLD_MS_MAX, () => {
    removeIfAbandoned(file);
    writeFileSync(file, `${process.pid}`, { flag: 'wx' });
    return true;
  });
  try {
    await work();
  } finally {
    rmSync(file, { force: true });
  }
}

function removeIfAbandoned(file: string): void {
  try {
    // The signal 0 only asks whether the process exists.
    process.kill(Number(readFileSync(file, 'utf8')), 0);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ESRCH') rmSync(file, { force: true });
  }
}
