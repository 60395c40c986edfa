/**
 * Opens the compiled consensus core: it makes private members public, so that a search can copy and compare replicas.
 * `#name` becomes `_name`, and nothing else changes. Each mutant gets its own copy of the core in the same process.
 */
import { readFileSync } from 'node:fs';
import { register } from 'node:module';
import ts from 'typescript';
import { changedSources } from '../planted-bugs/changed-sources.js';
import { coreModules, root } from '../planted-bugs/compiled.js';
import { plantedUrl } from '../planted-bugs/hooks.js';

/** The name of the core without a bug. */
const UNCHANGED = 'none';

/** Prepares a core for each of these mutants, and one without a bug. Returns a function that imports one of them. */
export function openCores(bugs) {
  const sources = new Map();
  const files = coreModules().filter((file) => file.startsWith('packages/consensus/'));
  const unchanged = new Map(files.map((file) => [file, opened(file, readFileSync(new URL(file, root), 'utf8'))]));
  for (const { name, edits } of [{ name: UNCHANGED, edits: [] }, ...bugs]) {
    const changed = changedSources({ name, edits });
    for (const file of files) {
      const { href } = new URL(file, root);
      const source = changed[href] === undefined ? unchanged.get(file) : opened(file, changed[href]);
      sources.set(plantedUrl(href, name), source);
    }
  }
  register('../planted-bugs/hooks.js', import.meta.url, { data: { root: root.href, sources } });
  return async (bug) => {
    const load = (file) => import(plantedUrl(new URL(file, root).href, bug?.name ?? UNCHANGED));
    const modules = [
      'packages/consensus/dist/index.js',
      'packages/consensus/test/transcript.ts',
      'packages/consensus/test/raft/raft-text.ts',
      'packages/consensus/test/multi-paxos/multi-paxos-text.ts',
    ];
    return Object.assign({}, ...(await Promise.all(modules.map(load))));
  };
}

/** The module with `_name` in place of each `#name`. */
export function opened(file, text) {
  const places = [];
  const visit = (node) => {
    if (ts.isPrivateIdentifier(node)) places.push(node.end - node.text.length);
    ts.forEachChild(node, visit);
  };
  visit(ts.createSourceFile(file, text, ts.ScriptTarget.ES2023));
  const letters = text.split('');
  for (const place of places) letters[place] = '_';
  return letters.join('');
}
