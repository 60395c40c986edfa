/**
 * Loads the bundled program with the V8 code cache from its build: compiling at each start takes as long as starting
 * Node.js. V8 accepts a corrupt cache, or one from another Node.js build with the same V8 version, and then crashes. So
 * a cache is used only if its checksum matches the code, the source text and the running Node.js; otherwise the text is
 * compiled.
 */
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { Script } from 'node:vm';
import { crc32 } from 'node:zlib';
import type { ImportModule } from './simulate.ts';

type Require = (name: string) => unknown;
type Wrapped = (exports: object, require: Require, module: object, file: string, directory: string) => void;

export interface Program {
  main(argv: readonly string[], importModule: ImportModule): Promise<void>;
}

const main = fileURLToPath(new URL('../bundle/main.cjs', import.meta.url));
const server = fileURLToPath(new URL('../bundle/server.cjs', import.meta.url));
const loaded = new Map<string, { readonly exports: object }>();

/** Undefined before it was built. */
export function loadProgram(): Program | undefined {
  return existsSync(main) ? (load(main) as Program) : undefined;
}

/** Loads the server alone, for the program `server` in a checkout. Returns undefined before it was built. */
export function loadServer(): object | undefined {
  return existsSync(server) ? load(server) : undefined;
}

export function scriptOf(file: string): Script {
  const text = readFileSync(file);
  const wrapped = `(function (exports, require, module, __filename, __dirname) { ${text.toString()}\n})`;
  return new Script(wrapped, { filename: file, cachedData: readCode(file, text) });
}

const codeOf = (file: string): string => `${file}.cache`;

/** The size of the executable distinguishes builds of one release, such as the official one and a distribution's. */
function checksumOf(code: Buffer, text: Buffer): number {
  const { version, platform, arch, execPath } = process;
  const runtime = [version, platform, arch, statSync(execPath, { throwIfNoEntry: false })?.size].join(' ');
  return crc32(code, crc32(text, crc32(runtime)));
}

/** Keeps what V8 made of a file. */
export function writeCode(file: string, code: Buffer): void {
  const checksum = Buffer.alloc(4);
  checksum.writeUInt32LE(checksumOf(code, readFileSync(file)));
  writeFileSync(codeOf(file), Buffer.concat([code, checksum]));
}

function readCode(file: string, text: Buffer): Buffer | undefined {
  // The checksum needs the size of the executable, which the permission model of Node.js may hide.
  if ('permission' in process || !existsSync(codeOf(file))) return undefined;
  const kept = readFileSync(codeOf(file));
  const code = kept.subarray(0, -4);
  const isValid = kept.length > 4 && checksumOf(code, text) === kept.readUInt32LE(code.length);
  return isValid ? code : undefined;
}

function load(file: string): object {
  const known = loaded.get(file);
  if (known !== undefined) return known.exports;
  const module = { exports: {} };
  loaded.set(file, module);
  const directory = path.dirname(file);
  const requireOther = createRequire(file);
  const require: Require = (name) =>
    name.startsWith('./') ? load(path.join(directory, name)) : (requireOther(name) as unknown);
  const run = scriptOf(file).runInThisContext() as Wrapped;
  run(module.exports, require, module, file, directory);
  return module.exports;
}
