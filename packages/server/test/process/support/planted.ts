/**
 * Plants a bug in a server that is about to start: text of one of its compiled modules is replaced while that is loaded. No file
 * changes.
 */
import { fileURLToPath, pathToFileURL } from 'node:url';

export interface PlantedBug {
  readonly wrong: string;
  /** The compiled module, from `packages` on. */
  readonly module: string;
  /** Stands there exactly once. */
  readonly find: string;
  readonly replace: string;
}

const PACKAGES = fileURLToPath(new URL('../../../../', import.meta.url));

/** What Node.js is started with, so that the bug is in what it loads. */
export function planted({ module, find, replace }: PlantedBug): readonly string[] {
  const url = pathToFileURL(`${PACKAGES}${module}`).href;
  const load = `
    export async function load(url, context, next) {
      const loaded = await next(url, context);
      if (url !== ${JSON.stringify(url)}) return loaded;
      const parts = String(loaded.source).split(${JSON.stringify(find)});
      if (parts.length !== 2) throw new Error('the text stands there ' + (parts.length - 1) + ' times');
      return { ...loaded, source: parts.join(${JSON.stringify(replace)}) };
    }`;
  const register = `import { register } from 'node:module'; register(${JSON.stringify(asModule(load))});`;
  return ['--import', asModule(register)];
}

/** What Node.js is started with, so that it is killed before so many changes to files and their names are made. Zeros are no change. */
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
  return ['--import', asModule(source)];
}

function asModule(source: string): string {
  return `data:text/javascript,${encodeURIComponent(source)}`;
}
