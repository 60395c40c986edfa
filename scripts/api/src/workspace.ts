/**
 * Finds the entry points and programs of all published packages in their manifests.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';

export interface EntryPoint {
  /** As it is imported, such as `@kvorum/client/core`. */
  readonly specifier: string;
  readonly packageDirectory: string;
  /** Path of its .d.ts file; undefined if its contents are not checked: package.json, or an `/internal` entry point. */
  readonly declarations: string | undefined;
}

export interface Workspace {
  readonly entryPoints: readonly EntryPoint[];
  /** Script paths by program name. */
  readonly programs: ReadonlyMap<string, string>;
}

type ExportTarget = string | { readonly [condition: string]: ExportTarget };

interface Manifest {
  readonly name: string;
  readonly private?: boolean;
  readonly exports?: Record<string, ExportTarget>;
  readonly bin?: Record<string, string>;
}

export function readWorkspace(root: string): Workspace {
  const entryPoints: EntryPoint[] = [];
  const programs = new Map<string, string>();
  for (const folder of readdirSync(path.join(root, 'packages')).sort()) {
    const packageDirectory = path.join(root, 'packages', folder);
    const file = path.join(packageDirectory, 'package.json');
    if (!existsSync(file)) continue;
    const manifest = JSON.parse(readFileSync(file, 'utf8')) as Manifest;
    if (manifest.private === true) continue;
    for (const [subpath, target] of Object.entries(manifest.exports ?? {})) {
      const types = subpath.endsWith('/internal') ? undefined : typesOf(target);
      const declarations = types && path.join(packageDirectory, types);
      entryPoints.push({ specifier: path.posix.join(manifest.name, subpath), packageDirectory, declarations });
    }
    for (const [name, script] of Object.entries(manifest.bin ?? {}))
      programs.set(name, path.join(packageDirectory, script));
  }
  return { entryPoints, programs };
}

function typesOf(target: ExportTarget | undefined): string | undefined {
  if (typeof target === 'object') return typesOf(target['types'] ?? target['import'] ?? target['default']);
  return target !== undefined && /\.d\.[cm]?ts$/.test(target) ? target : undefined;
}
