/**
 * Starts worker threads that depend as little as possible on how the server was launched, and on what has happened to
 * its surroundings since.
 */
import { realpathSync } from 'node:fs';
import { Worker } from 'node:worker_threads';

/**
 * By default V8 reserves up to 512 MiB of address space for each thread's code, and aborts the process if `ulimit -v`
 * forbids that.
 */
const CODE_RANGE_MIB = 16;

/** `program` is CommonJS source text. Throws if the system or Node.js refuses a thread. */
export function startThread(name: string, program: string, youngGenerationMib: number, stackMib = 4): Worker {
  // Node.js starts no thread without a working directory, which an upgrade may have removed.
  if (!hasWorkingDirectory()) process.chdir('/');
  // Flags and NODE_OPTIONS are meant for the main program: a preloaded module or --input-type would break the thread.
  return new Worker(program, {
    name,
    eval: true,
    execArgv: [],
    env: {},
    resourceLimits: {
      maxYoungGenerationSizeMb: youngGenerationMib,
      codeRangeSizeMb: CODE_RANGE_MIB,
      stackSizeMb: stackMib,
    },
  });
}

export function hasWorkingDirectory(): boolean {
  // Windows does not let anybody remove it, and the native call fails on some of its volumes.
  if (process.platform === 'win32') return true;
  try {
    // `process.cwd` answers from a cache.
    realpathSync.native('.');
    return true;
  } catch {
    return false;
  }
}
