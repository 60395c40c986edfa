/** A volume that is throttled while its server runs. Needs Linux and a C compiler. */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { Bench } from './bench.ts';

const SOURCE = fileURLToPath(new URL('slow-disk.c', import.meta.url));

export interface SlowDisk {
  /** The `wrapper` with which to start the server. */
  readonly wrapper: readonly string[];
  /** Makes each sync take this much longer; 0 ends the fault. */
  delaySyncs(ms: number): void;
}

export function slowDisk(bench: Bench, name: string): SlowDisk {
  const library = bench.directory(`${name}.so`);
  const delayFile = bench.directory(`${name}.delay`);
  execFileSync('cc', ['-shared', '-fPIC', '-o', library, SOURCE, '-ldl']);
  return {
    wrapper: ['env', `LD_PRELOAD=${library}`, `SLOW_DISK_SWITCH=${delayFile}`],
    delaySyncs: (ms) => writeFileSync(delayFile, `${ms}`),
  };
}
