/**
 * Slower syncs, as on a cloud's disks. A preloaded library delays them, so etcd, which calls the kernel without the C
 * library, cannot be slowed down in this way.
 */
import { execFileSync } from 'node:child_process';
import { chmodSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { Option } from 'commander';
import { temporaryDirectory } from './processes.js';

const SOURCE = path.join(import.meta.dirname, '../../test-support/servers/slow-disk.c');
const DELAY_MS = 1;

export const slowSyncOption = new Option('--slow-sync', `every sync takes ${DELAY_MS} ms longer; needs a C compiler`);

/** Delays each sync of every process that starts from now on. */
export function slowDownSyncs() {
  const directory = temporaryDirectory();
  const [library, delayFile] = ['slow-disk.so', 'delay'].map((name) => path.join(directory, name));
  execFileSync('cc', ['-shared', '-fPIC', '-o', library, SOURCE, '-ldl']);
  writeFileSync(delayFile, `${DELAY_MS}`);
  // PostgreSQL may run as another user.
  for (const each of [directory, library, delayFile]) chmodSync(each, 0o755);
  Object.assign(process.env, { LD_PRELOAD: library, SLOW_DISK_SWITCH: delayFile });
}
