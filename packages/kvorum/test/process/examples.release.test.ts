/**
 * Runs the examples of the README and the guide against one real cluster, whose addresses replace those in the
 * examples.
 *
 * - A `ts` or `js` block is a program, run untransformed as an `.mjs` file. It must print exactly what its `// =>`
 *   comments say.
 * - A `console` block is a session at the prompt. Its output must match, apart from version numbers.
 * - In an `sh` block, each line that runs `kvorum client` or `kvorum levels` must succeed and print a result. Other
 *   lines install software or bind fixed ports, and are not run. Nor are lines that need servers besides this cluster.
 * - A `python` block, or an `sh` block with `# =>` comments, is a script. It must print what those comments say; `…`
 *   stands for any text.
 * - A `javascript` or `py` block is a fragment that needs other servers, or never ends, and is not run.
 */
import { execFile, spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Bench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { isPosix } from '@kvorum/test-support/servers/platform';

const EXAMPLE_PORTS = [45678, 45679, 45680];
const PROMPT = /^kvorum \S+> /;
const OTHER_SERVERS = /rediss?:|\b(etcdctl|consul) |-s [A-Z]+\b/;
const RUN_MS_MAX = 30_000;

const root = fileURLToPath(new URL('../../../..', import.meta.url));
const kvorum = path.join(root, 'packages/kvorum/bin/kvorum.js');
const pages = ['README.md', ...readdirSync(path.join(root, 'docs/guide')).map((name) => `docs/guide/${name}`)];

const blocks = pages.flatMap((page) => {
  const text = readFileSync(path.join(root, page), 'utf8');
  return [...text.matchAll(/^```(\w*)\n(.*?)\n```$/gms)].map(({ 1: language, 2: code = '', index }) => ({
    place: `${page}:${text.slice(0, index).split('\n').length}`,
    language,
    code,
  }));
});
const programs = blocks.filter(({ language }) => language === 'ts' || language === 'js');
const sessions = blocks.filter(({ language }) => language === 'console');
const commands = blocks
  .filter(({ language }) => language === 'sh')
  .flatMap(({ place, code }) => code.split('\n').map((line) => ({ place, line })))
  .filter(({ line }) => /^[^#]*\bkvorum (client|levels)\b/.test(line) && !OTHER_SERVERS.test(line));
const pythonScripts = blocks.filter(({ language }) => language === 'python');
const shellScripts = blocks.filter(({ language, code }) => language === 'sh' && code.includes('# => '));
const hasPython = process.env['CI'] !== undefined || spawnSync('python3', ['--version']).status === 0;

const bench = new Bench();
let project: string;
let cluster: Cluster;

beforeAll(async () => {
  project = bench.directory('project');
  mkdirSync(path.join(project, 'node_modules'), { recursive: true });
  symlinkSync(path.join(root, 'packages/kvorum'), path.join(project, 'node_modules/kvorum'), 'junction');
  for (const name of ['node_modules/bullmq', 'node_modules/zod'])
    symlinkSync(path.join(root, name), path.join(project, name), 'junction');
  symlinkSync(path.join(root, 'simulations'), path.join(project, 'simulations'), 'junction');
  for (const file of ['script.txt', 'notes.txt', 'logo.png']) writeFileSync(path.join(project, file), 'put a 1\n');
  writeFileSync(path.join(project, 'users.csv'), 'key,value\nzoe,Zoe\n');
  cluster = await Cluster.form(bench, EXAMPLE_PORTS.length);
}, 60_000);
afterAll(() => bench.close());

const address = (place: number) => cluster.node(place).endpoint;
const withoutVersions = (text: string) => text.replaceAll(/version \d+/g, 'version N');
const asOutput = (lines: readonly string[]) => lines.map((line) => `${line}\n`).join('');

function withRealAddresses(code: string): string {
  return code.replaceAll(/[\w.-]+:(\d{4,5})\b/g, (example, port: string) => {
    expect(example).toBeOneOf(EXAMPLE_PORTS.map((known) => `127.0.0.1:${known}`));
    return address(EXAMPLE_PORTS.indexOf(Number(port)));
  });
}

/** Resolves with standard output, and rejects unless the exit status is 0. */
async function run(file: string, args: readonly string[], input = ''): Promise<string> {
  const plain = { HOME: project, KVORUM_URL: undefined, NO_COLOR: '1', FORCE_COLOR: undefined, no_proxy: '*' };
  const env = { ...process.env, ...plain, key: 'key', value: 'value' };
  const running = promisify(execFile)(file, args, { cwd: project, env, timeout: RUN_MS_MAX });
  if (input !== '') running.child.stdin?.write(input);
  running.child.stdin?.end();
  return (await running).stdout;
}

it('finds examples of each kind in the README', () => {
  for (const examples of [programs, sessions, commands])
    expect(examples.map(({ place }) => place)).toContainEqual(expect.stringMatching(/^README/));
});

describe('programs', () => {
  it.each(programs)('$place prints what its comments say', async ({ code }) => {
    // A client without `servers` would dial the default address, which is not this test's cluster.
    expect(code).not.toMatch(/(?<!cluster\.)\b(connect|createClient)\((?!\{ servers: \['127)/);
    // Node.js 24 would run a `using` declaration, which is a syntax error in the older supported versions.
    expect(code).not.toMatch(/\busing \w+ (=|of)/);
    writeFileSync(path.join(project, 'example.mjs'), withRealAddresses(code));
    const expected = [...code.matchAll(/\/\/ => (.*)/g)].map(([, line = '']) => line);
    expect(await run(process.execPath, ['example.mjs'])).toBe(asOutput(expected));
  });
});

describe('prompt sessions', () => {
  it.each(sessions)('$place shows the real output', async ({ code }) => {
    const lines = code.split('\n');
    const typed = lines.filter((line) => PROMPT.test(line)).map((line) => line.replace(PROMPT, ''));
    const shown = lines.filter((line) => !PROMPT.test(line));
    const output = await run(process.execPath, [kvorum, 'client', '-s', address(0)], asOutput(typed));
    expect(withoutVersions(output)).toBe(withoutVersions(asOutput(shown)));
  });
});

describe.runIf(isPosix)('shell commands', () => {
  it.each(commands)('$place: $line', async ({ line }) => {
    const script = withRealAddresses(line)
      .replace(/kvorum client(?! -s )/, `kvorum client -s ${address(0)}`)
      .replace(/(npx )?kvorum /, () => '"$0" "$1" ')
      .replace(/ > ([\w.]+)$/, ' > $1 && cat $1');
    // The line that opens the prompt reads its commands from standard input instead.
    expect(await run('sh', ['-c', `exec < script.txt; ${script}`, process.execPath, kvorum])).not.toBe('');
  });
});

describe.runIf(isPosix)('scripts', () => {
  function expectedOutput(code: string): RegExp {
    const lines = [...code.matchAll(/# => (.*)/g)].map(([, line = '']) => line);
    const escaped = lines.join('\n').replaceAll(/[$()*+.?[\\\]^{|}]/g, '\\$&');
    return new RegExp(`^${escaped.replaceAll('…', '.+')}\n?$`);
  }

  it.each(shellScripts)('$place prints what its comments say', async ({ code }) => {
    expect(await run('sh', ['-ec', withRealAddresses(code)])).toMatch(expectedOutput(code));
  });

  it.runIf(hasPython).each(pythonScripts)('$place prints what its comments say', async ({ code }) => {
    expect(await run('python3', ['-'], withRealAddresses(code))).toMatch(expectedOutput(code));
  });
});
