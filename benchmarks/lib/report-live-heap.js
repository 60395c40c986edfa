/**
 * Preloaded into a server. It answers the message `live-heap` with the size of the main thread's heap and buffers,
 * without garbage, and with the part of it that is compiled code.
 */
import { getHeapCodeStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

process.on('message', (message) => {
  if (message !== 'live-heap') return;
  setFlagsFromString('--expose-gc');
  // The second collection waits until the first has freed its buffers.
  runInNewContext('gc(); gc()');
  const { heapUsed, external } = process.memoryUsage();
  const code = getHeapCodeStatistics();
  const codeBytes = code.code_and_metadata_size + code.bytecode_and_metadata_size;
  process.send({ liveBytes: heapUsed + external, codeBytes });
});
