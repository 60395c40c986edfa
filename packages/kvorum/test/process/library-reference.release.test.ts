/** Runs TypeDoc with the options of `npm run docs`. */
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { inflateSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { temporaryDirectory } from '@kvorum/test-support/temporary-directory';
import manifest from '../../package.json' with { type: 'json' };

const root = fileURLToPath(new URL('../../../..', import.meta.url));
const OPTIONS = path.join(root, 'scripts/api/typedoc.json');

function generate(options: string) {
  const out = temporaryDirectory();
  const args = ['node_modules/typedoc/bin/typedoc', '--options', options, '--out', out];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { cwd: root, encoding: 'utf8' });
  return { out, status, log: stdout + stderr };
}

test('the reference passes validation, covers exactly the entry points, and indexes bucket.get', () => {
  const { out, status, log } = generate(OPTIONS);
  expect(status, log).toBe(0);
  const entryPoints = Object.keys(manifest.exports).filter((subpath) => subpath !== './package.json');
  const pages = entryPoints.map((subpath) => `${path.posix.join('kvorum', subpath).replace('/', '_')}.html`);
  expect(readdirSync(path.join(out, 'modules')).sort()).toEqual(pages.sort());
  const bucket = readFileSync(path.join(out, 'interfaces/kvorum.Bucket.html'), 'utf8');
  expect(bucket).toContain('Reads a key and decodes its value.');
  const [, searchIndex] = readFileSync(path.join(out, 'assets/search.js'), 'utf8').split('"');
  expect(inflateSync(Buffer.from(searchIndex, 'base64')).includes('"bucket.get"')).toBe(true);
});

test.each([
  ['no doc comment', '', /Store\.get.*does not have any documentation/],
  ['a broken link', '/** See {@link Missing}. */', /Failed to resolve link to "Missing"/],
])('a method of the client with %s fails the generation', (_name, comment, message) => {
  const directory = temporaryDirectory();
  const source = path.join(directory, 'index.ts');
  const tsconfig = path.join(directory, 'tsconfig.json');
  const options = path.join(directory, 'typedoc.json');
  writeFileSync(options, JSON.stringify({ extends: OPTIONS, entryPoints: [source], tsconfig }));
  writeFileSync(source, `/** A store. */\nexport interface Store {\n${comment}\nget(): string;\n}\n`);
  writeFileSync(tsconfig, JSON.stringify({ compilerOptions: { lib: ['es5'] } }));
  writeFileSync(path.join(directory, 'package.json'), JSON.stringify({ name: '@kvorum/client' }));
  const { status, log } = generate(options);
  expect(log).toMatch(message);
  expect(status).not.toBe(0);
});
