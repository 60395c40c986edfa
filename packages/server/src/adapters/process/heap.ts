/** The calling thread's JavaScript heap, and the buffers that it keeps alive. */
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

const OPTIMIZED_BYTES_DEFAULT = 60 * 1024;

let collect: ((options?: { type: 'minor' }) => void) | undefined;

/** Both figures include garbage. `limitShare` is the used fraction of V8's heap limit, at which V8 ends the process. */
export function heapUse(): { readonly bytes: number; readonly limitShare: number } {
  const heap = getHeapStatistics();
  return {
    bytes: heap.total_physical_size + heap.external_memory,
    limitShare: heap.used_heap_size / heap.heap_size_limit,
  };
}

/** Forces a collection. V8 has no budget for buffers, and lets up to 100 MiB of dead ones pile up in each thread. */
export function collectGarbage(generation: 'young' | 'all'): void {
  if (collect === undefined) {
    setFlagsFromString('--expose-gc');
    collect = runInNewContext('gc') as NonNullable<typeof collect>;
  }
  // Dead buffers are then freed before the collection returns. The flag applies to all threads, so it is set back.
  setFlagsFromString('--no-concurrent-array-buffer-sweeping');
  if (generation === 'young') collect({ type: 'minor' });
  else collect();
  setFlagsFromString('--concurrent-array-buffer-sweeping');
}

/** Each full collection discards optimized code. While they are frequent, compiling it again costs more than the collections. */
export function setOptimizing(isOn: boolean): void {
  setFlagsFromString(`--max-optimized-bytecode-size=${isOn ? OPTIMIZED_BYTES_DEFAULT : 0}`);
}

/** Returns a function that keeps the thread's garbage near `bytesMax`, mostly by cheap collections of the young generation. */
export function garbageLimit(bytesMax: number): () => void {
  let [leastSinceAll, leastSinceYoung] = [Infinity, Infinity];
  return () => {
    leastSinceYoung = Math.min(leastSinceYoung, heapUse().bytes);
    if (heapUse().bytes - leastSinceYoung < bytesMax / 2) return;
    leastSinceAll = Math.min(leastSinceAll, leastSinceYoung);
    collectGarbage('young');
    const isPromoted = heapUse().bytes - leastSinceAll >= bytesMax;
    if (isPromoted) collectGarbage('all');
    leastSinceYoung = heapUse().bytes;
    if (isPromoted) leastSinceAll = leastSinceYoung;
  };
}
