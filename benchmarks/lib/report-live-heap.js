/**
 * Preloaded into a server. It answers the message `live-heap` with the size of the main thread's heap and buffers,
 * without garbage, with the part of it that is compiled code, and with the CPU time that this took.
 */
import { getHeapCodeStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

// One context serves all measurements, because a new one for each would raise the server's RSS by megabytes.
setFlagsFromString('--expose-gc');
const gc = runInNewContext('gc');

process.on('message', (message) => {
  if (message !== 'live-heap') return;
  const before = process.cpuUsage();
  // The second collection waits until the first has freed its buffers.
  gc();
  gc();
  const { heapUsed, external } = process.memoryUsage();
  const code = getHeapCodeStatistics();
  const codeBytes = code.code_and_metadata_size + code.bytecode_and_metadata_size;
  const { user, system } = process.cpuUsage(before);
  process.send({ liveBytes: heapUsed + external, codeBytes, cpuUs: user + system });
});
