/**
 * Bounds the garbage of a batch thread. V8 sizes a thread's heap by the machine, and the server's memory watch collects
 * only the main thread's.
 *
 * State: the least size of the heap and its buffers since the last collection.
 */
import { getHeapStatistics } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { RESULT_BYTES_MAX } from '../../limits.ts';

/**
 * The least growth that starts a collection. It is above the young generation, which V8 collects cheaply, so that small
 * batches cause no full collection.
 */
const GARBAGE_BYTES_MIN = 8 * 1024 * 1024;

let leastBytes = usedBytes();
let collect: (() => void) | undefined;

/**
 * Collects the garbage if the heap has grown by `bytesMax`. Call it between batches. The thread's host exposes `gc`.
 */
export function limitGarbage(bytesMax = RESULT_BYTES_MAX): void {
  const bytes = usedBytes();
  leastBytes = Math.min(leastBytes, bytes);
  if (bytes - leastBytes < Math.max(bytesMax, GARBAGE_BYTES_MIN)) return;
  collect ??= runInNewContext('gc') as () => void;
  collect();
  leastBytes = usedBytes();
}

function usedBytes(): number {
  const heap = getHeapStatistics();
  return heap.used_heap_size + heap.external_memory;
}
