/**
 * Bundles the program of the thread that writes the state tree. As one small CommonJS file it starts in a fraction of the time and
 * memory that the modules of the core would take, and needs no loader for TypeScript. It is made from source, so that Vitest can
 * renew it without a build.
 */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { build } from 'rolldown';
import { fromRoot } from './write-bundle.js';

export const TREE_THREAD = fromRoot('packages/server/dist/bundle/tree-thread.cjs');

export async function bundleTreeThread() {
  const { output } = await build({
    input: fromRoot('packages/server/src/adapters/storage/tree-thread/tree-thread.ts'),
    cwd: fromRoot(''),
    platform: 'node',
    resolve: { conditionNames: ['kvorum-source', 'node', 'import', 'default'] },
    transform: { target: 'es2023' },
    output: { format: 'cjs', strict: true, comments: false },
    write: false,
  });
  const [{ code }] = output;
  // Servers of another test run may be reading the file.
  if (existsSync(TREE_THREAD) && readFileSync(TREE_THREAD, 'utf8') === code) return;
  mkdirSync(path.dirname(TREE_THREAD), { recursive: true });
  writeFileSync(TREE_THREAD, code);
}
