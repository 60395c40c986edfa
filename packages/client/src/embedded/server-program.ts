/** Finds the server's program in the installed package, or says why this process cannot run it. */
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { KvorumError } from '@kvorum/common';

/** In these, `process.execPath` is not Node.js. */
const OTHER_RUNTIMES = { electron: 'Electron', bun: 'Bun', deno: 'Deno', pkg: 'an executable of pkg' };
const RUN_SERVER = 'run "kvorum server" and open its kvorum:// URL';

export function findServerProgram(): string {
  const runtime = Object.entries(OTHER_RUNTIMES).find(([key]) => key in process.versions)?.[1];
  if (runtime !== undefined) {
    throw new KvorumError(
      'unsupported',
      `open() starts its server with Node.js, but this program runs in ${runtime}; run it with Node.js, or ${RUN_SERVER}`,
    );
  }
  const program = installedProgram();
  if (program !== undefined && existsSync(program)) return program;
  throw new KvorumError(
    'unsupported',
    'cannot find the server in the package kvorum, which is not installed, or which a bundler has moved; install kvorum, and ' +
      `mark it as external (esbuild: --external:kvorum, Next.js: serverExternalPackages), or ${RUN_SERVER}`,
  );
}

/** Resolves by name, because a relative path from a bundle could reach the application's own bin/server.js. */
function installedProgram(): string | undefined {
  try {
    const library = createRequire(import.meta.url).resolve('kvorum/local');
    const root = /^(.*)[\\/](?:bundle[\\/]library|src)[\\/]local\.\w+$/.exec(library)?.[1];
    return root === undefined ? undefined : path.resolve(root, 'bin', 'server.js');
  } catch {
    return undefined;
  }
}
