/**
 * For `node --import`: writes the process's peak RSS in bytes to descriptor 3 at its exit, which samples could miss.
 */
import { readFileSync, writeSync } from 'node:fs';
import { isMainThread } from 'node:worker_threads';

if (isMainThread) {
  process.once('exit', () => {
    const [, kibibytes] = /^VmHWM:\s+(\d+)/m.exec(readFileSync('/proc/self/status', 'utf8'));
    writeSync(3, `${kibibytes * 1024}`);
  });
}
