/**
 * Defects for a server that is about to start. Each is a module that Node.js preloads and that wraps a public method or
 * a function of Node.js, so it does not depend on source text or private names.
 */

import type { Launch } from './server-process.ts';
import { UNBUNDLED } from './server-process.ts';

/** How a server with the defect is started. */
export type PlantedBug = Pick<Launch, 'nodeOptions' | 'program'>;

const compiled = (module: string): string => JSON.stringify(new URL(`../../${module}`, import.meta.url).href);

/** Long enough for an acknowledgement to overtake the delayed call, even on a fast disk. */
const DELAY_MS = 50;

/** Opens files without O_DSYNC. */
export const withoutDsync: PlantedBug = {
  nodeOptions: preload(`
  import fs from 'node:fs';
  import { syncBuiltinESMExports } from 'node:module';
  const { open } = fs.promises;
  fs.promises.open = (file, flags, mode) => open(file, typeof flags === 'number' ? flags & ~fs.constants.O_DSYNC : flags, mode);
  syncBuiltinESMExports();`),
};

/** Returns from `datasync` before the sync has run. */
export const unawaitedSync: PlantedBug = {
  nodeOptions: preload(`
  import { open } from 'node:fs/promises';
  const handle = await open(process.execPath);
  const prototype = Object.getPrototypeOf(handle);
  await handle.close();
  const { datasync } = prototype;
  prototype.datasync = async function () {
    setTimeout(() => datasync.call(this).catch(() => undefined), ${DELAY_MS});
  };`),
};

/** The clients inside the server end each call twice. */
export const callsEndTwice: PlantedBug = {
  nodeOptions: preload(`
  import { Tasks } from ${compiled('packages/client/dist/core/data-path/tasks.js')};
  const { end } = Tasks.prototype;
  Tasks.prototype.end = function (call, outcome) {
    end.call(this, call, outcome);
    end.call(this, Object.assign(call, { done: () => undefined }), outcome);
  };`),
  program: UNBUNDLED,
};

/** Makes the server treat the bug as it does in production. */
export function outsideStrictMode({ nodeOptions = [], program }: PlantedBug): PlantedBug {
  return { nodeOptions: [...preload("delete globalThis[Symbol.for('kvorum.strict-mode')];"), ...nodeOptions], program };
}

/**
 * Makes the storage thread run `prelude` before its program. The long timers of the main thread run 200 times as fast,
 * so that five minutes pass within seconds.
 */
export function slowStorageThread(prelude: string): PlantedBug {
  const source = `
    import { syncBuiltinESMExports } from 'node:module';
    import threads from 'node:worker_threads';
    threads.Worker = class extends threads.Worker {
      constructor(program, options) {
        super(${JSON.stringify(prelude)} + program, options);
      }
    };
    syncBuiltinESMExports();
    const { setTimeout } = globalThis;
    globalThis.setTimeout = (run, delayMs, ...args) => setTimeout(run, delayMs > 3000 ? delayMs / 200 : delayMs, ...args);`;
  return { nodeOptions: preload(source) };
}

/** Reports one in `period` commits of the log storage as done before writing it. */
export function earlyCommits(period: number): PlantedBug {
  const source = `
    import { LogStorage } from ${compiled('packages/server/dist/adapters/storage/log-storage.js')};
    const { commit } = LogStorage.prototype;
    let commits = 0;
    LogStorage.prototype.commit = function (writes, done) {
      const isEarly = ++commits % ${period} === 0;
      setTimeout(() => commit.call(this, writes, isEarly ? () => undefined : done), ${DELAY_MS});
      if (isEarly) setImmediate(done);
    };`;
  // The bundle has its own copy of the class.
  return { nodeOptions: preload(source), program: UNBUNDLED };
}

/**
 * What Node.js is started with, so that it is killed before so many changes to files and their names are made. Zeros
 * are no change.
 */
export function killedAtChange(change: number): readonly string[] {
  const source = `
    import fs from 'node:fs';
    import { syncBuiltinESMExports } from 'node:module';
    let changes = 0;
    for (const [of, name] of [[fs, 'write'], [fs, 'renameSync'], [fs, 'mkdirSync'], [fs.promises, 'rename'], [fs.promises, 'unlink']]) {
      const call = of[name];
      of[name] = (...args) => {
        if ((name !== 'write' || args[1].some(Boolean)) && ++changes === ${change}) process.kill(process.pid, 'SIGKILL');
        return call(...args);
      };
    }
    syncBuiltinESMExports();`;
  return preload(source);
}

/** The Node.js options that run this module first. */
export function preload(source: string): readonly string[] {
  return ['--import', `data:text/javascript,${encodeURIComponent(source)}`];
}
