import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';

const root = fileURLToPath(new URL('../../..', import.meta.url));

type Graph = ReadonlyMap<string, readonly string[]>;

/** The relative specifiers of imports, type imports, re-exports and `import()` expressions. */
function specifiersIn(source: string): string[] {
  return [...source.matchAll(/\b(?:from |import[ (])'(\.[^']*)'/g)].map(([, specifier]) => specifier as string);
}

/** Maps each TypeScript file under `folder` to the files that it imports. Paths are relative to `folder`. */
function importGraph(folder: string): Graph {
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((file) => /\.tsx?$/.test(file));
  const importsOf = (file: string): string[] =>
    specifiersIn(readFileSync(join(folder, file), 'utf8')).map((to) =>
      relative(folder, join(folder, dirname(file), to)),
    );
  return new Map(files.map((file) => [file, importsOf(file)]));
}

/** One cycle per back edge of a depth-first search; empty exactly if the graph is acyclic. */
function cyclesIn(graph: Graph): string[] {
  const cycles: string[] = [];
  const finished = new Set<string>();
  const visit = (file: string, path: readonly string[]): void => {
    if (path.includes(file)) cycles.push([...path.slice(path.indexOf(file)), file].join(' -> '));
    else if (!finished.has(file)) {
      for (const imported of new Set(graph.get(file))) visit(imported, [...path, file]);
      finished.add(file);
    }
  };
  for (const file of graph.keys()) visit(file, []);
  return cycles;
}

describe('import cycles', () => {
  const packages = readdirSync(join(root, 'packages'))
    .map((name) => `packages/${name}/src`)
    .filter((folder) => existsSync(join(root, folder)));

  it.each([...packages, 'simulations/src', 'test-support'])('%s has none', (folder) => {
    const graph = importGraph(join(root, folder));
    expect([...graph.values()].flat().filter((file) => graph.has(file))).not.toEqual([]);
    expect(cyclesIn(graph)).toEqual([]);
  });

  it('are found through type imports and re-exports', () => {
    const graph = new Map([
      ['./a.ts', specifiersIn("import type {\n  B,\n} from './b.ts';\nimport './d.ts';")],
      ['./b.ts', specifiersIn("export * from './c.ts';\nimport { d } from './d.ts';")],
      ['./c.ts', specifiersIn("type A = import('./a.ts').A;")],
    ]);
    expect(cyclesIn(graph)).toEqual(['./a.ts -> ./b.ts -> ./c.ts -> ./a.ts']);
  });
});
