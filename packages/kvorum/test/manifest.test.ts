/**
 * A git install gets the root manifest and a tarball install gets this package's; both must describe the same package.
 */
import { readFileSync } from 'node:fs';
import { satisfies } from 'semver';
import { expect, test } from 'vitest';

function manifest(file: string): Record<string, unknown> {
  const text = readFileSync(new URL(file, import.meta.url), 'utf8').replaceAll('packages/kvorum/', '');
  return JSON.parse(text, (key, value: unknown) => (key === 'kvorum-source' ? undefined : value)) as Record<
    string,
    unknown
  >;
}

test.each([
  'name',
  'version',
  'engines',
  'preferUnplugged',
  'bin',
  'types',
  'exports',
  'dependencies',
  'optionalDependencies',
])('the root manifest has the same %s', (field) => {
  // As text, because the order of export conditions matters.
  expect(JSON.stringify(manifest('../../../package.json')[field])).toBe(
    JSON.stringify(manifest('../package.json')[field]),
  );
});

test.each([
  ['../../../package.json', ['prepare']],
  ['../package.json', []],
])('%s has only the install scripts %j', (file, expected) => {
  const scripts = Object.keys(manifest(file)['scripts'] as object);
  expect(scripts.filter((name) => /^(?:(?:pre|post)?install|prepare)$/.test(name))).toEqual(expected);
});

test('the locked dependencies support Node.js 20.19, and only the allowed ones have install scripts', () => {
  const { allowScripts } = manifest('../../../package.json');
  const locked = Object.entries(manifest('../../../package-lock.json')['packages']);
  const withScripts = locked.filter(([, { hasInstallScript }]) => hasInstallScript).map(([name]) => name);
  expect(withScripts).toEqual(Object.keys(allowScripts).map((name) => `node_modules/${name}`));
  const tooNew = locked.filter(([, { engines }]) => !satisfies('20.19.0', engines?.node ?? '*'));
  const remedy =
    'replace the package, or for lua-redis-wasm delete its "engines" from the lock file: see CONTRIBUTING.md';
  expect(
    tooNew.map(([name]) => name),
    remedy,
  ).toEqual([]);
});
