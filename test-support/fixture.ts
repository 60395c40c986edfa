/** The stored fixtures of fixtures/README.md. */
import { createHash } from 'node:crypto';
import { cpSync, lstatSync, readdirSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import * as tar from 'tar';

export type Contents = Record<string, { version: number; value: string }>;

export const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString('hex');

export const fixturePath = (file: string) => fileURLToPath(new URL(`../fixtures/${file}`, import.meta.url));

export function extract(name: string, directory: string): void {
  tar.extract({ file: fixturePath(`${name}.tar.gz`), cwd: directory, sync: true, strict: true });
}

/** Returns the keys that the fixture holds. */
export function unpack(name: string, directory: string): Contents {
  extract(name, directory);
  return JSON.parse(readFileSync(path.join(directory, 'expected.json'), 'utf8')) as Contents;
}

/** Copies a data directory. `cpSync` refuses the sockets that a running or killed server has in it. */
export function copyData(directory: string, copy: string): void {
  cpSync(directory, copy, { recursive: true, filter: (file) => !lstatSync(file).isSocket() });
}

/** A hash of the names and contents of all files below the directory. */
export function fingerprint(directory: string): string {
  const hash = createHash('sha1');
  for (const name of readdirSync(directory, { recursive: true, encoding: 'utf8' }).sort()) {
    const file = path.join(directory, name);
    hash.update(name).update(statSync(file).isFile() ? readFileSync(file) : '');
  }
  return hash.digest('hex');
}
