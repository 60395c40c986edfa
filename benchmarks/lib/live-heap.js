/** Asks a server for the size of its main thread's heap and buffers, after a garbage collection. */
import { on } from 'node:events';
import { MIB } from './processes.js';

/** The environment that a server needs to answer. */
export const REPORTS_LIVE_HEAP = {
  NODE_OPTIONS: `${process.env.NODE_OPTIONS ?? ''} --import=${new URL('report-live-heap.js', import.meta.url)}`,
};

/** `liveMib` includes `codeMib`, the compiled code. `cpuUs` is the cost of the measurement. */
export async function liveHeapOf(server) {
  server.send('live-heap');
  for await (const [{ liveBytes, codeBytes, cpuUs }] of on(server, 'message'))
    if (liveBytes !== undefined) return { liveMib: liveBytes / MIB, codeMib: codeBytes / MIB, cpuUs };
}
