/** What processes have used since they were started, as Linux counts it. */
import { readFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';

/** Processor time comes in hundredths of a second. */
const TICK_US = 10_000;

/** Of one process: microseconds of its main thread and of all others, bytes that reached the disk, bytes of memory now. */
export function usageOf(pid) {
  const read = (name) => readFileSync(`/proc/${pid}/${name}`, 'utf8');
  const mainUs = ticksOf(read(`task/${pid}/stat`)) * TICK_US;
  return {
    mainUs,
    othersUs: ticksOf(read('stat')) * TICK_US - mainUs,
    writtenBytes: Number(/^write_bytes: (\d+)/m.exec(read('io'))[1]),
    memoryBytes: Number(/^VmRSS:\s+(\d+)/m.exec(read('status'))[1]) * 1024,
  };
}

/** Waits for so long, and then until the processes use less than a fifth of a core together; five seconds at most. */
export async function untilQuiet(pids, atLeastMs = 0) {
  const usedUs = () => pids.map(usageOf).reduce((sum, { mainUs, othersUs }) => sum + mainUs + othersUs, 0);
  await delay(atLeastMs);
  for (let looks = 0; looks < 25; looks += 1) {
    const before = usedUs();
    await delay(200);
    if (usedUs() - before < 40_000) return;
  }
}

function ticksOf(stat) {
  // The name of a program may have spaces.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return Number(fields[11]) + Number(fields[12]);
}

/** Bytes that went through this machine's loopback device, headers included. */
export function loopbackBytes() {
  const line = readFileSync('/proc/net/dev', 'utf8')
    .split('\n')
    .find((each) => each.trim().startsWith('lo:'));
  return Number(line.split(':')[1].trim().split(/\s+/)[8]);
}
