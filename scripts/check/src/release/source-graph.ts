/**
 * Which files a test can load or start. A file refers to what it imports, and to each path that it names in a string.
 * A path of a folder refers to all files in it, and a path into a package's build to the package's whole source.
 */
import path from 'node:path';

interface Manifest {
  readonly name: string;
  readonly exports?: Record<string, { readonly 'kvorum-source'?: string }>;
}

const CODE = /\.(?:[cm]?js|tsx?)$/;
const WORKSPACE = /^(?:packages\/[^/]+|simulations|test-support)(?=\/|$)/;
const BUILD = /^\/(?:bin|bundle|dist)(?:\/|$)/;
/** The program `kvorum` bundles the simulator without importing it. */
const SOURCES_OF_PROGRAM = ['packages/kvorum/src/', 'packages/kvorum/bin/', 'simulations/src/'];

const COMMENT_OR_TYPE_IMPORT = /^\s*(?:\/\/|\/?\*).*|^(?:import|export) type [^;]*? from '.*';/gm;
const PACKAGE_SPECIFIER = /(?:from|import|require|resolve)[ (]['"`]((?:@kvorum\/|kvorum)[^'"`$]*)/g;
/** Each of these ends at the first placeholder or query. */
const RELATIVE_PATH = /['"`](\.\.?\/[^'"`$?]*)|new URL\(\s*['"`]([^'"`$?]*)[^\n]*import\.meta\.url/g;
const PATH_FROM_ROOT = /['"`]((?:packages|simulations|test-support)\/[^'"`$?*]*)/g;

export class SourceGraph {
  readonly #files: readonly string[];
  readonly #isFile: ReadonlySet<string>;
  readonly #read: (file: string) => string;
  readonly #workspaces: readonly (Manifest & { readonly folder: string })[];
  readonly #references = new Map<string, readonly string[]>();

  /** All paths start at the root, and have forward slashes. */
  constructor(files: readonly string[], read: (file: string) => string) {
    this.#files = files;
    this.#isFile = new Set(files);
    this.#read = read;
    this.#workspaces = files
      .filter((file) => file.replace(WORKSPACE, '') === '/package.json')
      .map((file) => ({ ...(JSON.parse(read(file)) as Manifest), folder: path.posix.dirname(file) }));
  }

  /** These files, and all that they refer to, directly or not. */
  reachedFrom(files: readonly string[]): Set<string> {
    const reached = new Set(files);
    for (const file of reached) for (const next of this.referencesOf(file)) reached.add(next);
    return reached;
  }

  referencesOf(file: string): readonly string[] {
    const references = this.#references.get(file) ?? this.#findReferences(file);
    this.#references.set(file, references);
    return references;
  }

  #findReferences(file: string): string[] {
    // A test names the folder of fixtures, but never runs the program there that makes them.
    if (!CODE.test(file) || !this.#isFile.has(file) || file.startsWith('fixtures/')) return [];
    const text = this.#read(file).replace(COMMENT_OR_TYPE_IMPORT, '');
    const textsOf = (pattern: RegExp): string[] =>
      [...text.matchAll(pattern)].map((match) => match[1] ?? match[2] ?? '');
    const paths = [
      ...textsOf(PACKAGE_SPECIFIER).flatMap((specifier) => this.#pathsOf(specifier)),
      ...textsOf(RELATIVE_PATH).map((relative) => path.posix.join(path.posix.dirname(file), relative)),
      ...textsOf(PATH_FROM_ROOT),
    ];
    // A test that takes the root may read any file. Other code only resolves the paths that it names against the root.
    if (file.includes('/test/') && paths.some((each) => /^(?:\.|packages)\/?$/.test(each))) return [...this.#files];
    // Only `npm run search` leads from source to tests, and no check runs it with its mutants.
    const followed = file.includes('/src/') ? paths.filter((each) => !each.includes('/test/')) : paths;
    return followed.flatMap((each) => this.#filesAt(each));
  }

  #pathsOf(specifier: string): string[] {
    const workspace = this.#workspaces.find(({ name }) => `${specifier}/`.startsWith(`${name}/`));
    if (workspace === undefined) return [];
    const subpath = `.${specifier.slice(workspace.name.length)}`;
    return [path.posix.join(workspace.folder, workspace.exports?.[subpath]?.['kvorum-source'] ?? subpath)];
  }

  #filesAt(target: string): string[] {
    const folder = WORKSPACE.exec(target)?.[0];
    if (folder !== undefined && BUILD.test(target.slice(folder.length)))
      return this.#filesIn(folder === 'packages/kvorum' ? SOURCES_OF_PROGRAM : [`${folder}/src/`, `${folder}/bin/`]);
    const file = [target, `${target}.ts`, target.replace(/\.js$/, '.ts')].find((each) => this.#isFile.has(each));
    return file === undefined ? this.#filesIn([target]) : [file];
  }

  #filesIn(prefixes: readonly string[]): string[] {
    return this.#files.filter((file) => prefixes.some((prefix) => file.startsWith(prefix)));
  }
}
