/** A CPU quota that processes share, as in a container: a cgroup that is removed when the benchmark ends. */
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { during } from './load.js';

/** The default of both cgroup versions. */
const PERIOD_US = 100_000;
const EXIT_MS_MAX = 5000;

/** The root of the hierarchy that has the CPU controller, in cgroup v1 or v2. */
export const ROOT_CGROUP = existsSync('/sys/fs/cgroup/cpu/cpu.cfs_quota_us') ? '/sys/fs/cgroup/cpu' : '/sys/fs/cgroup';

/** Creates a cgroup below `parent`. Throws unless that is a writable cgroup with the CPU controller. */
export function createCpuQuota(parent, cores) {
  const directory = path.join(parent, `kvorum-bench-${process.pid}`);
  const read = (name) => readFileSync(path.join(directory, name), 'utf8');
  const write = (cgroup, name, value) => writeFileSync(path.join(cgroup, name), `${value}`, { flag: 'r+' });
  const has = (name) => existsSync(path.join(directory, name));
  mkdirSync(directory);
  // This runs after the listener that kills the servers.
  process.once('exit', () => removeOnceEmpty(directory));
  write(directory, has('cpu.max') ? 'cpu.max' : 'cpu.cfs_quota_us', cores * PERIOD_US);
  return {
    confine: (pids) => pids.forEach((pid) => write(directory, 'cgroup.procs', pid)),
    throttledPeriods: () => Number(/^nr_throttled (\d+)/m.exec(read('cpu.stat'))[1]),
  };
}

/** Killed processes take a moment to leave their cgroup, and an exit listener cannot await them. */
function removeOnceEmpty(directory) {
  const hasTime = during(EXIT_MS_MAX);
  while (existsSync(directory)) {
    try {
      rmdirSync(directory);
    } catch (error) {
      if (error.code !== 'EBUSY' || !hasTime()) throw error;
    }
  }
}
