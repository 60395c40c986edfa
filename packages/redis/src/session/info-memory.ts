/** The memory section of INFO. The data is on disk, so the section describes the node's process. */
import { readFileSync } from 'node:fs';
import { totalmem } from 'node:os';

const KIB = 1024;
const UNITS = 'BKMGTP';

export function memoryFields(): Record<string, string | number> {
  const residentBytes = process.memoryUsage.rss();
  return {
    // This field stays first, because redis-cli takes the first name that begins with `used_memory`.
    ...sizeFields('used_memory', residentBytes),
    ...sizeFields('used_memory_rss', residentBytes),
    ...sizeFields('used_memory_peak', Math.max(residentBytes, peakResidentKib() * KIB)),
    ...sizeFields('total_system_memory', totalmem()),
    ...sizeFields('maxmemory', 0),
    maxmemory_policy: 'noeviction',
    // Redis defines it as used_memory_rss / used_memory, which are the same figure here.
    mem_fragmentation_ratio: '1.00',
  };
}

function sizeFields(name: string, bytes: number): Record<string, string | number> {
  const power = Math.floor(Math.log2(Math.max(1, bytes)) / Math.log2(KIB));
  const amount = (bytes / KIB ** power).toFixed(power === 0 ? 0 : 2);
  return { [name]: bytes, [`${name}_human`]: amount + UNITS.charAt(power) };
}

/** On Linux, `maxRSS` begins at the size of the parent process, so it serves only where /proc has no figure. */
function peakResidentKib(): number {
  return Number(/^VmHWM:\s*(\d+)/m.exec(processStatus())?.[1] ?? process.resourceUsage().maxRSS);
}

function processStatus(): string {
  try {
    return readFileSync('/proc/self/status', 'latin1');
  } catch {
    return '';
  }
}
