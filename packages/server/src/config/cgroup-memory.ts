/**
 * Reads the memory limits of this process's cgroup. `process.constrainedMemory()` cannot tell them apart: on cgroup v1
 * it also reports the soft limit, which is a container's reservation and bounds nothing. Stateless.
 */
import { readFileSync } from 'node:fs';

/** The memory limits of a cgroup. An absent limit is `Infinity`, or on cgroup v1 about 2^63. */
export interface CgroupMemory {
  /** The hard limit, at which the kernel kills the process. */
  readonly limitBytes: number;
  /** `memory.high` of cgroup v2, above which the kernel slows the process down. */
  readonly throttleBytes: number;
}

export function cgroupMemory(read = readIfPresent): CgroupMemory {
  const cgroups = read('/proc/self/cgroup') ?? '';
  /** Reads one limit. A container may see its own cgroup at the root of the mount, whatever path /proc gives. */
  const bytesOf = (mount: string, cgroupPath: string | undefined, file: string): number => {
    if (cgroupPath === undefined) return Infinity;
    const text = read(`${mount}${cgroupPath}/${file}`) ?? read(`${mount}/${file}`);
    const bytes = Number(text);
    return bytes > 0 ? bytes : Infinity;
  };
  // The line is "ID:CONTROLLERS:PATH" on cgroup v1, and "0::PATH" on v2.
  const v1Path = /^\d+:(?:[^:\n]*,)?memory(?:,[^:\n]*)?:(.*?)\/?$/m.exec(cgroups)?.[1];
  if (v1Path !== undefined)
    return { limitBytes: bytesOf('/sys/fs/cgroup/memory', v1Path, 'memory.limit_in_bytes'), throttleBytes: Infinity };
  const v2Path = /^0::(.*?)\/?$/m.exec(cgroups)?.[1];
  return {
    limitBytes: bytesOf('/sys/fs/cgroup', v2Path, 'memory.max'),
    throttleBytes: bytesOf('/sys/fs/cgroup', v2Path, 'memory.high'),
  };
}

function readIfPresent(file: string): string | undefined {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return undefined;
  }
}
