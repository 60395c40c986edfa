/**
 * Preloaded into a server: each synchronous read of its main thread takes 2 ms longer. The reader threads stay fast, so
 * the server keeps changing between synchronous and background reads.
 */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

const { readSync } = fs;
const never = new Int32Array(new SharedArrayBuffer(4));

fs.readSync = (...args) => {
  Atomics.wait(never, 0, 0, 2);
  return readSync(...args);
};
syncBuiltinESMExports();
