/**
 * A setup file: records the CPU time of each test file, with its imports, threads and child processes, as `meta.cpuMs`.
 */
import { readFileSync } from 'node:fs';
import { afterAll } from 'vitest';

/** Linux reports the times of /proc in hundredths of a second. */
const MS_PER_TICK = 10;

function cpuMs(): number {
  const { userCPUTime, systemCPUTime } = process.resourceUsage();
  return (userCPUTime + systemCPUTime) / 1000 + endedChildrenMs();
}

/** The fields cutime and cstime of proc_pid_stat(5). Other systems count no children. */
function endedChildrenMs(): number {
  if (process.platform !== 'linux') return 0;
  const stat = readFileSync('/proc/self/stat', 'latin1');
  const [user, system] = stat
    .slice(stat.lastIndexOf(')') + 2)
    .split(' ')
    .slice(13, 15);
  return (Number(user) + Number(system)) * MS_PER_TICK;
}

const startMs = cpuMs();
// Vitest runs the first hook of a file last, so the file has stopped its servers by then.
afterAll(({}, file) => {
  file.meta.cpuMs = cpuMs() - startMs;
});
