/** Replaces `tsc --build` in an install from git. It produces what the bundling reads, and checks no types. */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { transformSync } from 'rolldown/utils';
import { fromRoot } from './write-bundle.js';

/** The packages whose declarations the entry points of `kvorum` reach. */
const DECLARED = ['common', 'client', 'testing'];

/** Writes the JavaScript of every workspace to its `dist`. */
export function stripTypes() {
  const typescript = { onlyRemoveTypeImports: true, rewriteImportExtensions: 'rewrite' };
  for (const workspace of ['simulations', ...readdirSync(fromRoot('packages')).map((name) => `packages/${name}`)]) {
    for (const source of sourcesOf(workspace).filter((file) => !file.endsWith('.d.ts'))) {
      const { code, errors } = transformSync(source, readFileSync(source, 'utf8'), { typescript, tsconfig: false });
      if (errors.length > 0) throw new AggregateError(errors, `cannot compile ${source}`);
      const name = path.relative(fromRoot(`${workspace}/src`), source).replace(/\.ts$/, '.js');
      const target = path.join(fromRoot(`${workspace}/dist`), name);
      mkdirSync(path.dirname(target), { recursive: true });
      writeFileSync(target, code);
    }
  }
}

/** Returns a function from the path of a declaration file in a `dist` to the text that tsc would write there. */
export function declarationEmitter(entries) {
  // An import would first scan all of TypeScript for the names that it exports.
  const ts = createRequire(import.meta.url)('typescript');
  const { compilerOptions } = JSON.parse(readFileSync(fromRoot('tsconfig.base.json'), 'utf8'));
  const overrides = {
    types: ['node'],
    composite: false,
    declarationMap: false,
    emitDeclarationOnly: true,
    noCheck: true,
  };
  const { options } = ts.convertCompilerOptionsFromJson({ ...compilerOptions, ...overrides }, fromRoot(''));
  const roots = [
    ...entries.map((entry) => fromRoot(`packages/kvorum/src/${entry}.ts`)),
    ...DECLARED.flatMap((name) => sourcesOf(`packages/${name}`)),
  ];
  const program = ts.createProgram(roots, options);
  return (file) => {
    const name = path.relative(fromRoot(''), file).replace(/([\\/])dist([\\/].*)\.d\.ts$/, '$1src$2.ts');
    const source = program.getSourceFile(fromRoot(name));
    let declarations;
    if (source !== undefined) program.emit(source, (_, text) => (declarations = text));
    if (declarations === undefined) throw new Error(`no declarations for ${name}; update scripts/bundle/unchecked.js`);
    return declarations;
  };
}

function sourcesOf(workspace) {
  const folder = fromRoot(`${workspace}/src`);
  return readdirSync(folder, { recursive: true })
    .filter((name) => name.endsWith('.ts'))
    .map((name) => path.join(folder, name));
}
