/**
 * The tests of all published packages: what their tarballs hold, and that they work where they are installed together.
 */
import { cpSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { formatAddress } from '@kvorum/common';
import type { Bench } from '@kvorum/test-support/servers/bench';
import type { ServerProcess } from '@kvorum/test-support/servers/server-process';
import { compile, install, packages, read, root, run, tarball } from './project.ts';

export function testTarballs(): void {
  test.each(packages)('$name has the files that its manifest names, and no stale build output', async (manifest) => {
    const files = (await run(root, 'tar', ['-tzf', tarball(manifest.name)])).match(/(?<=^package\/).+/gm) ?? [];
    const named = targetsOf([manifest.exports, manifest.bin, manifest.types]).map((file) => file.replace('./', ''));
    expect(['package.json', 'README.md', 'LICENSE', ...named].filter((file) => !files.includes(file))).toEqual([]);
    expect(files.filter((file) => /tsbuildinfo|tsconfig|\/test\//.test(file))).toEqual([]);
    const compiled = files.filter((file) => /^dist\/(?!bundle\/)/.test(file) && !file.endsWith('package.json'));
    const stale = compiled.filter((file) => !files.includes(sourceOf(file)));
    expect(stale, 'these come from no source; npm run clean, then build').toEqual([]);
    // Publishing drops a program whose path begins otherwise.
    for (const bin of Object.values(manifest.bin ?? {})) expect(bin).toMatch(/^bin\//);
    expect(read(manifest.folder, 'LICENSE')).toBe(read(root, 'LICENSE'));
    expect(manifest.publishConfig?.access).toBe('public');
  });
}

function targetsOf(value: unknown): string[] {
  return typeof value === 'string' ? [value] : Object.values(value ?? {}).flatMap(targetsOf);
}

function sourceOf(compiled: string): string {
  return compiled.replace(/^dist\/(?:cjs\/)?/, 'src/').replace(/(?:\.d)?\.[jt]s(?:\.map)?$/, '.ts');
}

export function testAllTogether(bench: Bench): void {
  const project = bench.directory('all');
  let server: ServerProcess;

  beforeAll(async () => {
    await install(project, '--ignore-scripts', ...packages.map(({ name }) => tarball(name)));
    const script = path.join(project, 'node_modules/@kvorum/server/bin/server.js');
    server = bench.startScript(script, '-p', '0', '--cluster-size', '1', '--data-dir', path.join(project, 'data'));
    writeSources(project, formatAddress(await server.address()));
  });

  function compileFor(module: string, moduleResolution: string, include: string[], options: object): Promise<void> {
    const strict = { strict: true, exactOptionalPropertyTypes: true };
    const compilerOptions = { module, moduleResolution, target: 'es2022', types: ['node'], ...strict, ...options };
    writeFileSync(path.join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions, include }));
    return compile(project);
  }

  test('@kvorum/server serves the page of @kvorum/dashboard', async () => {
    await expectDashboard(server);
    expect(read(project, 'node_modules/kvorum/bundle/LICENSES')).toMatch(/^preact /m);
    expect(read(project, 'node_modules/kvorum/bundle/LICENSES')).toMatch(/Lua\.org[^]*Emscripten[^]*musl/);
  });

  test('every entry point and every example of a README compiles for node16, and runs', async () => {
    await compileFor('node16', 'node16', ['src'], { rootDir: 'src', outDir: 'out' });
    const programs = readdirSync(path.join(project, 'out'));
    expect(programs).toEqual(expect.arrayContaining(['entries.mjs', 'entries.cjs', '-kvorum-client-0.mjs']));
    // One after the other, because they use the same keys.
    for (const file of programs) await run(project, process.execPath, [path.join(project, 'out', file)]);
  });

  // The compilation for node16 checks the declarations themselves. A bundler has no use for .cts files.
  test.each([
    ['nodenext', 'nodenext', ['src', 'public-types.mts']],
    ['esnext', 'bundler', ['src/*.mts']],
  ])('the entry points and examples compile for the module %s with the resolution %s', (module, resolution, include) =>
    compileFor(module, resolution, include, { noEmit: true, skipLibCheck: true }),
  );

  test("the client's declarations resolve with node10, which ignores the exports of a package", () =>
    compileFor('esnext', 'node10', ['src/-kvorum-client-0.mts'], { noEmit: true, ignoreDeprecations: '6.0' }));
}

export async function expectDashboard(server: ServerProcess): Promise<void> {
  const get = async (name = '') => (await server.http(`/ui/${name}`)).text();
  expect(await get(/src="([^"]+)"/.exec(await get())?.[1])).toContain('api/cluster');
  expect(await get('api/cluster')).toContain('"health"');
  expect(await get('licenses.txt')).toMatch(/^preact /m);
}

/**
 * Writes the examples of the READMEs, programs that import and require every entry point, and the assertions on types.
 */
function writeSources(project: string, address: string): void {
  mkdirSync(path.join(project, 'src'));
  const write = (file: string, text: string) => writeFileSync(path.join(project, 'src', file), text);
  for (const { name, folder } of packages) {
    const examples = read(folder, 'README.md').match(/(?<=^```ts\n).*?(?=^```$)/gms) ?? [];
    for (const [index, example] of examples.entries())
      write(`${name.replace(/\W+/g, '-')}-${index}.mts`, example.replaceAll('127.0.0.1:45678', address));
  }

  const libraries = packages.filter(({ exports }) => exports['.'] !== undefined);
  const entries = libraries.flatMap(({ name, exports }) =>
    Object.keys(exports)
      .filter((entry) => !/\.js(?:on)?$/.test(entry) && exports[entry]?.default !== undefined)
      .map((entry) => path.posix.join(name, entry)),
  );
  const program = (load: (name: string, entry: string) => string) =>
    entries
      .map((entry, index) => {
        const name = `entry${index}`;
        // An internal entry point may have only types.
        if (entry.endsWith('/internal')) return load(name, entry);
        return `${load(name, entry)}\nif (Object.keys(${name}).length === 0) throw new Error('${entry} is empty');`;
      })
      .join('\n');
  write(
    'entries.mts',
    program((name, entry) => `import * as ${name} from '${entry}';`),
  );
  write(
    'entries.cts',
    program((name, entry) => `import ${name} = require('${entry}');`),
  );

  cpSync(new URL('public-types.ts', import.meta.url), path.join(project, 'public-types.mts'));
  symlinkSync(path.join(root, 'node_modules/zod'), path.join(project, 'node_modules/zod'));
}
