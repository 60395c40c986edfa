/** Connects to a Unix socket synchronously. Node.js has no such call, so a thread connects while this one waits. */
import { startThread } from '../process/start-thread.ts';

const [PENDING, DEAD, ALIVE] = [0, 1, 2];
const PROBE_MS_MAX = 30_000;
const YOUNG_GENERATION_MIB = 1;

/** A paused listener fills its backlog, and the connection then fails with another code than these. */
const PROGRAM = `
  require('node:worker_threads').parentPort.once('message', ({ path, result }) => {
    const report = (isDead) => {
      Atomics.store(result, 0, isDead ? ${DEAD} : ${ALIVE});
      Atomics.notify(result, 0);
    };
    const socket = require('node:net').connect({ path }, () => report(false));
    socket.on('error', ({ code }) => report(['ECONNREFUSED', 'ENOENT', 'ENOTSOCK', 'ENOTSUP'].includes(code)));
  });`;

/** Returns false only if the system says that no process listens at the path. */
export function mayBeListening(path: string): boolean {
  const result = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  const thread = startThread('kvorum lock', PROGRAM, YOUNG_GENERATION_MIB).on('error', () => undefined);
  thread.postMessage({ path, result });
  Atomics.wait(result, 0, PENDING, PROBE_MS_MAX);
  void thread.terminate();
  return Atomics.load(result, 0) !== DEAD;
}
