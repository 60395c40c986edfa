/**
 * Finds the server's program, or says why this process cannot run it. The installed package starts fastest. Where a
 * bundler has left its files behind, the library's packed copy of the server is piped to Node.js.
 */
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { KvorumError } from '@kvorum/common';
import { FIRST_REFERENCE_DESCRIPTOR } from '@kvorum/common/internal';
import type { Directory } from './directory.ts';

export interface ServerProgram {
  /** The arguments of Node.js, up to those of the server. */
  readonly args: readonly string[];
  /** What Node.js reads from {@link PACKED_DESCRIPTOR}. */
  readonly packed?: Uint8Array;
}

export const PACKED_DESCRIPTOR = FIRST_REFERENCE_DESCRIPTOR + 1;
const RUN_PACKED = [
  `const script = String(zlib.brotliDecompressSync(fs.readFileSync(${PACKED_DESCRIPTOR})))`,
  `fs.closeSync(${PACKED_DESCRIPTOR})`,
  `vm.compileFunction(script, ['exports', 'require'], { filename: 'kvorum' })(exports, require)`,
  'exports.main()',
].join('; ');

const OTHER_RUNTIMES = { electron: 'Electron', nw: 'NW.js', bun: 'Bun', deno: 'Deno', pkg: 'an executable of pkg' };
const RUN_SERVER = 'run "kvorum server" and open its kvorum:// URL';

export async function findServerProgram({ importPackedServer }: Directory): Promise<ServerProgram> {
  const runtime = otherRuntime();
  if (runtime !== undefined) {
    throw new KvorumError(
      'unsupported',
      `open() starts its server with Node.js, but this program runs in ${runtime}; run it with Node.js, or ${RUN_SERVER}`,
    );
  }
  const installed = installedProgram();
  if (installed !== undefined && existsSync(installed)) return { args: [installed] };
  const packed = await importPackedServer?.().catch(() => undefined);
  if (packed !== undefined) return { args: ['-e', RUN_PACKED, 'kvorum'], packed: Buffer.from(packed, 'base64') };
  throw new KvorumError(
    'unsupported',
    `cannot find the server in the package kvorum, which is missing or incomplete; install kvorum, or ${RUN_SERVER}`,
  );
}

/** Names the runtime if `process.execPath` is not Node.js. Running that file could start the application again. */
function otherRuntime(): string | undefined {
  const runtime = Object.entries(OTHER_RUNTIMES).find(([key]) => key in process.versions)?.[1];
  if (runtime !== undefined) return runtime;
  if ('__nexe' in process) return 'an executable of nexe';
  // Not imported, because the other runtimes and some bundlers do not know this module.
  return process.getBuiltinModule('node:sea').isSea() ? 'a single executable application' : undefined;
}

/**
 * Resolves by name, because a relative path from a bundle could reach the application's own bin/server.js. The result
 * is not built with `path`, whose calls file tracers follow: they would deploy that file without the rest.
 */
function installedProgram(): string | undefined {
  try {
    const library = createRequire(import.meta.url).resolve('kvorum/local');
    const program = library.replace(/(?:bundle[\\/]library|src)([\\/])local\.\w+$/, 'bin$1server.js');
    return program === library ? undefined : program;
  } catch {
    return undefined;
  }
}
