/**
 * Puts the program `kvorum` and all that it loads into few files, in packages/kvorum/bundle: of hundreds of modules, finding and reading them
 * takes longer than running them. Beside them are what V8 makes of each, which load-bundle.ts gives it back, and the licenses of what is
 * not ours.
 */
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { setFlagsFromString } from 'node:v8';
import { rolldown } from 'rolldown';
import { scriptOf, writeCode } from '../packages/kvorum/dist/load-bundle.js';

const program = fileURLToPath(new URL('../packages/kvorum/', import.meta.url));
const directory = path.join(program, 'bundle');

rmSync(directory, { recursive: true, force: true });
/** The server has a bundle of its own, with all that a request passes in one file: V8 does not inline what is called through another file's exports. */
const SERVER = '@kvorum/server/dist/main.js';
const output = [
  ...(await bundle('main', path.join(program, 'dist/main.js'))),
  ...(await bundle('server', fileURLToPath(import.meta.resolve(SERVER)), {
    groups: [
      { name: 'node', test: /packages\/(?:common\/dist|consensus\/dist|server\/dist\/(?:core|adapters\/storage))\// },
    ],
  })),
];

for (const { fileName } of output) {
  const file = path.join(directory, fileName);
  // All functions, not only those that run at once.
  setFlagsFromString('--no-lazy');
  const script = scriptOf(file);
  // They are a part of what V8 compares.
  setFlagsFromString('--lazy');
  writeCode(file, script.createCachedData());
}

const folders = output.flatMap(({ moduleIds = [] }) =>
  moduleIds.map((id) => /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(id)?.[0]),
);
const licenses = [...new Set(folders)].flatMap((folder) => (folder === undefined ? [] : licenseOf(folder))).sort();
writeFileSync(path.join(directory, 'LICENSES'), licenses.join(`\n${'-'.repeat(80)}\n\n`));

async function bundle(name, input, codeSplitting) {
  // What a package has for `require` may load its parts by names that nobody can know before.
  const resolve = { mainFields: ['module', 'main'] };
  const built = await rolldown({ input, platform: 'node', external: [SERVER], resolve });
  const { output } = await built.write({
    dir: directory,
    format: 'cjs',
    strict: true,
    entryFileNames: `${name}.cjs`,
    chunkFileNames: `${name}-[name]-[hash].cjs`,
    paths: { [SERVER]: './server.cjs' },
    dynamicImportInCjs: false,
    codeSplitting,
  });
  await built.close();
  return output;
}

function licenseOf(folder) {
  const { name, version, license } = JSON.parse(readFileSync(path.join(folder, 'package.json'), 'utf8'));
  const file = readdirSync(folder).find((each) => /^licen[cs]e/i.test(each));
  const text = file === undefined ? `License: ${license}\n` : readFileSync(path.join(folder, file), 'utf8');
  return `${name} ${version}\n\n${text}`;
}
