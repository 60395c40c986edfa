/** Finds the test that a mutant names, also after its file has moved within its package's test folder. */
import { existsSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { root } from './compiled.js';

/** Returns the test's present `file` and its `title`. Throws unless exactly one file has the name. */
export function testOf({ test }) {
  if (existsSync(new URL(test.file, root))) return test;
  const [folder] = /^.*?\/test\//.exec(test.file);
  const name = path.basename(test.file);
  const files = readdirSync(new URL(folder, root), { recursive: true }).filter((file) => path.basename(file) === name);
  if (files.length !== 1) throw new Error(`${test.file} is gone, and ${files.length} files in ${folder} have its name`);
  return { ...test, file: folder + files[0].replaceAll(path.sep, '/') };
}
