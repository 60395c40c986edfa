/**
 * Module loader hooks that load a second copy of the project's modules, with a mutant applied. A module that is
 * imported as `...?planted=NAME` has that mutant's edits. So do its imports from the affected packages: those that the
 * mutant edits, and all that depend on them. The other packages are shared, with their optimized code. Tests can be
 * imported too: they are compiled on the fly, and their imports of sources resolve to the compiled modules.
 */
import { readdirSync, readFileSync } from 'node:fs';

const QUERY = 'planted';

/** @type {string} */
let root;
/** The edited sources, by the module's URL with the mutant's name in its query. */
let sources = new Map();
/** The folders of the packages that each mutant affects. */
const reached = new Map();

export function initialize(data) {
  root = data.root;
  sources = data.sources;
  const packages = workspaces();
  for (const url of sources.keys()) {
    const bug = new URL(url).searchParams.get(QUERY);
    const { name } = packages.find(({ folder }) => url.startsWith(folder));
    reached.set(bug, [...(reached.get(bug) ?? []), ...dependentsOf(name, packages)]);
  }
}

function workspaces() {
  const folders = [...readdirSync(new URL('packages', root)).map((name) => `packages/${name}/`), 'simulations/'];
  return folders.map((folder) => {
    const { name, dependencies } = JSON.parse(readFileSync(new URL(`${folder}package.json`, root), 'utf8'));
    return { name, folder: `${root}${folder}`, dependencies: Object.keys(dependencies ?? {}) };
  });
}

/** The folders of a package and of all that depend on it. */
function dependentsOf(name, packages) {
  const { folder } = packages.find((each) => each.name === name);
  const dependents = packages.filter(({ dependencies }) => dependencies.includes(name));
  return [folder, ...dependents.flatMap((each) => dependentsOf(each.name, packages))];
}

export async function resolve(specifier, context, next) {
  const found = await next(specifier, context);
  const resolved = { ...found, url: found.url.replace(/(\/packages\/[^/]+)\/src\/(.*)\.ts$/, '$1/dist/$2.js') };
  const bug = context.parentURL?.startsWith('file:') && new URL(context.parentURL).searchParams.get(QUERY);
  const isReached = bug && reached.get(bug).some((folder) => resolved.url.startsWith(folder));
  if (!isReached || new URL(resolved.url).searchParams.has(QUERY)) return resolved;
  return { ...resolved, url: plantedUrl(resolved.url, bug) };
}

export async function load(url, context, next) {
  if (sources.has(url)) return { format: 'module', source: sources.get(url), shortCircuit: true };
  const [file] = url.split('?');
  if (!file.endsWith('.ts')) return next(url, context);
  const stripTypes = await import('../../../scripts/strip-types.js');
  return stripTypes.load(file, context, next);
}

export function plantedUrl(url, bug) {
  return `${url}?${QUERY}=${bug}`;
}
