/**
 * Preloaded into a server. It answers the message `live-heap` with the size of the main thread's heap and buffers,
 * without garbage, with the part of it that is compiled code, and with the CPU time that this took.
 */
import { getHeapCodeStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

process.on('message', (message) => {
  if (message !== 'live-heap') return;
  const before = process.cpuUsage();
  setFlagsFromString('--expose-gc');
  // The second collection waits until the first has freed its buffers.
  runInNewContext('gc(); gc()');
  const { heapUsed, external } = process.memoryUsage();
  const code = getHeapCodeStatistics();
  const codeBytes = code.code_and_metadata_size + code.bytecode_and_metadata_size;
  const { user, system } = process.cpuUsage(before);
  process.send({ liveBytes: heapUsed + external, codeBytes, cpuUs: user + system });
});
