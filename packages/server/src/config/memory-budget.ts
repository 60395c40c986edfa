/** Chooses a node's memory budget from `--memory` and the container's limit. Stateless. */
import { totalmem } from 'node:os';
import { showSize } from '@kvorum/common/internal';
import { cgroupMemory } from './cgroup-memory.ts';
import { MEMORY_BYTES_DEFAULT, MEMORY_BYTES_MIN } from './memory-shares.ts';

export interface MemoryBudget {
  readonly bytes: number;
  /** The warning if the system allows less than the node needs, or was told to use. */
  readonly warning?: string;
}

/**
 * Chooses the node's memory budget. Only the hard limit bounds `--memory`. The default also stays below the point where
 * the kernel throttles.
 */
export function memoryBudget(
  givenBytes: number | undefined,
  { limitBytes, throttleBytes } = cgroupMemory(),
  machineBytes = totalmem(),
): MemoryBudget {
  const constrainedBytes = givenBytes === undefined ? Math.min(limitBytes, throttleBytes) : limitBytes;
  const isContained = constrainedBytes <= machineBytes;
  const bytes = isContained ? constrainedBytes : machineBytes;
  const cause = `the ${isContained ? 'container' : 'machine'} has only ${showSize(bytes)} of memory`;
  if (bytes < MEMORY_BYTES_MIN)
    return { bytes, warning: `${cause}, so this node may be killed under load; give it ${showSize(MEMORY_BYTES_MIN)}` };
  if (givenBytes === undefined) return { bytes: isContained ? bytes : Math.min(bytes, MEMORY_BYTES_DEFAULT) };
  if (givenBytes <= bytes) return { bytes: givenBytes };
  return { bytes, warning: `${cause}, which is used instead of --memory ${showSize(givenBytes)}; lower --memory` };
}
