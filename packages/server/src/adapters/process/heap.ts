/** The calling thread's JavaScript heap, and the buffers that it keeps alive. */
import { getHeapStatistics } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { oldSpaceBytesOf } from './heap-limit.ts';
import { exposeGc } from './v8-flags.ts';

const OLD_SPACE_BYTES = oldSpaceBytesOf([process.env['NODE_OPTIONS'], ...process.execArgv].join(' '));

/**
 * V8's collection function. Not named `gc`: a thread that starts later has that global, and its bundle could not
 * declare the name.
 */
let exposedGc: ((options?: { type: 'minor' }) => void) | undefined;

/**
 * Measures the heap. Both figures include garbage. `limitShare` is the used fraction of V8's heap limit, at which V8
 * ends the process.
 */
export function heapUse(): { readonly bytes: number; readonly limitShare: number } {
  const heap = getHeapStatistics();
  return {
    bytes: heap.total_physical_size + heap.external_memory,
    limitShare: heap.used_heap_size / (OLD_SPACE_BYTES ?? heap.heap_size_limit),
  };
}

/** Forces a collection. V8 has no budget for buffers, and lets up to 100 MiB of dead ones pile up in each thread. */
export function collectGarbage(generation: 'young' | 'all'): void {
  if (exposedGc === undefined) {
    exposeGc();
    exposedGc = runInNewContext('gc') as NonNullable<typeof exposedGc>;
  }
  if (generation === 'young') exposedGc({ type: 'minor' });
  else exposedGc();
}

/**
 * Returns a function that keeps the thread's garbage near `bytesMax`, mostly by cheap collections of the young
 * generation.
 */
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
