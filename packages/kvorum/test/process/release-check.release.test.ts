/** `npm run check:release`, in a small repository with real Vitest. Its other scripts only record that they ran. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { isLinux } from '@kvorum/test-support/servers/platform';
import { temporaryDirectory } from '@kvorum/test-support/temporary-directory';

const fromRoot = (file: string): string => fileURLToPath(new URL(`../../../../${file}`, import.meta.url));

/** Its arguments are `run --silent SCRIPT -- ARGUMENTS...`. */
const NPM = `#!/bin/sh
script=$3
shift 4
case $script in
  build) ;;
  test) exec '${process.execPath}' '${fromRoot('node_modules/vitest/vitest.mjs')}' run --globals --maxWorkers=1 "$@" ;;
  *) echo "$script" >>.kvorum/ran; [ "$script" != "$FAILING" ] ;;
esac
`;

class Repository {
  readonly #cwd = temporaryDirectory();

  constructor() {
    this.write('.gitignore', '.kvorum\nnode_modules\n');
    this.write('.kvorum/npm', NPM);
    this.write('.kvorum/git', `#!/bin/sh\nPATH='${process.env['PATH']}' exec git "$@"\n`);
    this.#git('init');
    this.commit();
  }

  path(file: string): string {
    return path.join(this.#cwd, file);
  }

  write(file: string, content = ''): void {
    mkdirSync(path.dirname(this.path(file)), { recursive: true });
    writeFileSync(this.path(file), content, { mode: 0o755 });
  }

  /** Vitest runs the largest file first, and a failed one before that. */
  writeTest(name: string, code = ''): void {
    const start = `import fs from 'node:fs'; import { spawn } from 'node:child_process';`;
    const body = `fs.appendFileSync('.kvorum/ran', '${name}\\n'); ${code}`;
    this.write(`packages/a/test/upgrade/${name}.test.ts`, `${start} it('runs', async () => { ${body} });`);
  }

  commit(): void {
    this.#git('add', '.');
    this.#git('-c', 'user.name=a', '-c', 'user.email=a@example.com', '-c', 'commit.gpgsign=false', 'commit', '-m', 'a');
  }

  start(args: readonly string[] = [], FAILING = '') {
    this.write('.kvorum/ran');
    const env = { PATH: this.path('.kvorum'), CHROMIUM: 'absent', FAILING };
    const main = fromRoot('scripts/check/dist/release/main.js');
    const child = spawn(process.execPath, [main, ...args], { cwd: this.#cwd, env });
    onTestFinished(() => void child.kill());
    return child;
  }

  async check(args: readonly string[] = [], failing = '') {
    const child = this.start(args, failing);
    const [stdout, [status]] = await Promise.all([text(child.stdout), once(child, 'exit')]);
    return { status, stdout, ran: this.read('.kvorum/ran').split('\n').filter(Boolean).sort() };
  }

  read(file: string): string {
    return existsSync(this.path(file)) ? readFileSync(this.path(file), 'utf8') : '';
  }

  #git(...args: string[]): void {
    execFileSync('git', args, { cwd: this.#cwd, stdio: 'ignore' });
  }
}

describe.runIf(isLinux)('the release check', () => {
  const SCRIPTS = ['mutants', 'simulate:coverage'];

  beforeAll(() => void execFileSync(fromRoot('node_modules/.bin/tsc'), ['--build', fromRoot('scripts/check')]));

  it('repeats only the checks that failed, and names missing programs and unknown parts', async () => {
    const repository = new Repository();
    repository.writeTest('good');
    repository.writeTest('bad', 'expect(process.env.FAILING).toBe("")');
    const first = await repository.check([], 'mutants');
    expect(first).toMatchObject({ status: 1, ran: ['bad', 'good', ...SCRIPTS] });
    expect(first.stdout).toMatch(/^NOT RUN: compatibility\. .*apt-get install .* etcd-client$/m);
    expect(first.stdout).toMatch(/^upgrade +main +1 of 2 passed +\d+\.\d min$/m);
    expect((await repository.check()).ran).toEqual(['bad', 'mutants']);
    expect(await repository.check(['coverage'])).toMatchObject({ status: 0, ran: ['simulate:coverage'] });
    expect(await repository.check(['mutant'])).toMatchObject({
      status: 1,
      ran: [],
      stdout: expect.stringContaining('no part mutant.'),
    });
  });

  it('keeps a pass until a file that affects it is added, changed, renamed or deleted', async () => {
    const repository = new Repository();
    const ranAfter = async (change: () => void) => {
      change();
      return (await repository.check()).ran;
    };
    await repository.check();
    expect(await ranAfter(() => repository.write('source.ts'))).toEqual(SCRIPTS);
    expect(await ranAfter(() => repository.commit())).toEqual([]);
    expect(await ranAfter(() => repository.write('README.md'))).toEqual([]);
    expect(await ranAfter(() => repository.write('source.ts', 'changed'))).toEqual(SCRIPTS);
    expect(await ranAfter(() => renameSync(repository.path('source.ts'), repository.path('b.ts')))).toEqual(SCRIPTS);
    expect(await ranAfter(() => rmSync(repository.path('b.ts')))).toEqual(SCRIPTS);
  });

  it.each([
    ['a change of an input, although it was undone', `fs.writeFileSync('source.ts', '')`],
    ['an unhandled error', `Promise.reject(new Error('unhandled')); await new Promise(setImmediate)`],
  ])('saves no pass after %s', async (_, code) => {
    const repository = new Repository();
    repository.write('source.ts');
    repository.writeTest('only', code);
    expect(await repository.check(['upgrade'])).toMatchObject({ status: 1, ran: ['only'] });
    expect((await repository.check(['--status'])).stdout).toMatch(/^upgrade .* 0 of 1 passed/m);
  });

  it.each(['SIGINT', 'SIGKILL'] as const)('leaves no process after %s, and resumes', async (signal) => {
    const repository = new Repository();
    const hang = `
      const server = spawn(process.execPath, ['-e', 'setTimeout(() => {}, 600_000)'], { detached: true, env: {} });
      fs.writeFileSync('.kvorum/pids', process.pid + ' ' + server.pid);
      await new Promise((resolve) => server.on('exit', resolve));`;
    repository.writeTest('first', `/* ${' '.repeat(1000)} */`);
    repository.writeTest('second', `if (process.env.FAILING) { ${hang} }`);
    const child = repository.start(['upgrade'], 'second');
    await expect.poll(() => repository.read('.kvorum/pids')).not.toBe('');
    await expect.poll(() => repository.read('.kvorum/release-check/results.json')).toContain('first');
    child.kill(signal);
    for (const pid of repository.read('.kvorum/pids').split(' ')) await expect.poll(() => isRunning(pid)).toBe(false);
    expect((await repository.check()).ran).toEqual(['mutants', 'second', 'simulate:coverage']);
  });
});

/** A zombie has no command line. */
function isRunning(pid: string): boolean {
  try {
    return readFileSync(`/proc/${pid}/cmdline`).length > 0;
  } catch {
    return false;
  }
}
