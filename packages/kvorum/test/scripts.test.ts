/** npm runs scripts with cmd.exe on Windows, so they may use only the syntax that it shares with a POSIX shell. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { temporaryDirectory } from '@kvorum/test-support/temporary-directory';
import { bundleThreads, METERED_LUA, REDIS_THREAD, TREE_THREAD } from '../../../scripts/bundle/threads.js';

const root = new URL('../../../', import.meta.url);

/** For maintainers, who need a POSIX shell: see docs/reference/compatibility.md. */
const POSIX_ONLY = ['packages/kvorum version'];
const PROGRAMS = ['node', 'npm', 'tsc', 'vitest', 'eslint', 'oxlint', 'oxfmt', 'lerna', 'typedoc', 'mkdir'];

function isPortable(script: string): boolean {
  return script.split(/ && | \|\| /).every((command) => {
    const [program = '', ...words] = command.replaceAll(/"[\w ./-]*"/g, 'quoted').split(' ');
    return PROGRAMS.includes(program) && words.every((word) => /^[\w.,:=/@-]+$/.test(word));
  });
}

it('every npm script has syntax that is portable to Windows, except those listed as POSIX only', () => {
  const packages = readdirSync(new URL('packages', root)).filter((name) => !name.startsWith('.'));
  const folders = ['.', 'simulations', ...packages.map((name) => `packages/${name}`)];
  const unportable = folders.flatMap((folder) => {
    const manifest = readFileSync(new URL(`${folder}/package.json`, root), 'utf8');
    const { scripts = {} } = JSON.parse(manifest) as { scripts?: Record<string, string> };
    return Object.entries(scripts).flatMap(([name, script]) => (isPortable(script) ? [] : [`${folder} ${name}`]));
  });
  expect(unportable).toEqual(POSIX_ONLY);
});

it.each([
  'TIER=quick vitest run',
  'node a.js $HOME',
  'node a.js "$HOME"',
  "vitest -t 'a b'",
  'rm -rf dist',
  'node a.js dist/*',
  'node a.js; node b.js',
  'node a.js & node b.js',
  'node a.js > /dev/null',
  './a.js',
])('%s is found to be POSIX only', (script) => {
  expect(isPortable(script)).toBe(false);
});

function run(script: string, args: readonly string[], env: NodeJS.ProcessEnv) {
  const options = { cwd: fileURLToPath(root), env: { ...process.env, ...env }, encoding: 'utf8' } as const;
  return spawnSync(process.execPath, [`scripts/${script}`, ...args], options);
}

it('start says that it is building, on standard error', () => {
  const { scripts } = JSON.parse(readFileSync(new URL('package.json', root), 'utf8')) as { scripts: { start: string } };
  const [, first = ''] = /^node scripts\/(\S+) && npm run --silent build/.exec(scripts.start) ?? [];
  expect(run(first, [], {})).toMatchObject({
    status: 0,
    stdout: '',
    stderr: expect.stringMatching(/^Building/) as string,
  });
});

it.each([
  ['a checkout', 'checkout', {}, 3, /^Building Kvorum.*\n$/],
  ['a global install from git', 'git-cloneAbC123', { npm_config_global: 'true' }, 1, /with --install-links/],
])(
  'a failed prepare in %s exits with its status and message',
  { tags: 'release' },
  (_, name, env, expected, message) => {
    const cwd = path.join(temporaryDirectory(), name);
    mkdirSync(cwd);
    writeFileSync(path.join(cwd, 'package.json'), JSON.stringify({ scripts: { build: 'exit 3' } }));
    const script = fileURLToPath(new URL('scripts/prepare.js', root));
    const { status, stderr } = spawnSync(process.execPath, [script], { cwd, env: { ...process.env, ...env } });
    expect([status, `${stderr}`]).toEqual([expected, expect.stringMatching(message)]);
  },
);

it.each([
  ['', 'default'],
  ['given', 'given'],
])('with TIER="%s", Vitest gets the tier "%s"', { tags: 'release' }, (given, used) => {
  // The configuration refuses both, and names the one it got.
  const { status, stderr } = run('vitest.js', ['--default', 'TIER', 'default', 'list', '--filesOnly'], {
    TIER: given,
  });
  expect(stderr).toContain(`not "${used}"`);
  expect(status).toBe(1);
});

it(
  'bundling the threads for a test run does not rewrite bundles that are up to date',
  { tags: 'release' },
  async () => {
    const files = [TREE_THREAD, REDIS_THREAD, METERED_LUA, path.join(REDIS_THREAD, '../LICENSES')];
    const times = () => files.map((file) => statSync(file).mtimeMs);
    const before = times();
    await bundleThreads();
    expect(times()).toEqual(before);
  },
);
