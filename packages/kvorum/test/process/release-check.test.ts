/** `npm run check:release`, in a repository whose scripts only record that they ran. */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { isPosix } from '@kvorum/test-support/servers/platform';
import { temporaryDirectory } from '@kvorum/test-support/temporary-directory';
import { partsOf } from '../../../../scripts/check/src/parts.ts';

const STRIP_TYPES = new URL('../../../../scripts/register-strip-types.js', import.meta.url).href;
const RELEASE = fileURLToPath(new URL('../../../../scripts/check/src/release.ts', import.meta.url));
const hasGit = spawnSync('git', ['--version']).status === 0;

it('gives every test file to exactly one part', () => {
  const folders = ['', 'process/', 'exclusive/', 'upgrade/', 'install/', 'new/'];
  const files = ['packages/server', 'packages/redis', 'packages/new', 'simulations'].flatMap((workspace) =>
    folders.flatMap((folder) => ['a', 'b.ci', 'c.release'].map((name) => `${workspace}/test/${folder}${name}.test.ts`)),
  );
  expect(
    partsOf(files)
      .flatMap(({ script: [, ...own] }) => own)
      .sort(),
  ).toEqual(files.sort());
});

it.runIf(isPosix && hasGit)(
  'remembers the parts that passed on a commit, and names missing programs',
  { tags: 'release' },
  () => {
    const cwd = temporaryDirectory();
    const bin = path.join(cwd, '.kvorum');
    mkdirSync(bin);
    // Its arguments are `run --silent SCRIPT --`.
    writeFileSync(
      path.join(bin, 'npm'),
      '#!/bin/sh\necho "$3" >>.kvorum/ran\n[ "$FAILING" != edit ] || : >edited\n[ "$3" != "$FAILING" ]\n',
      { mode: 0o755 },
    );
    writeFileSync(path.join(bin, 'git'), `#!/bin/sh\nPATH='${process.env['PATH']}' exec git "$@"\n`, { mode: 0o755 });
    writeFileSync(path.join(cwd, '.gitignore'), '.kvorum\n');
    const git = (...args: string[]) => execFileSync('git', args, { cwd, stdio: 'ignore' });
    const commit = (): void => {
      git('add', '.');
      git('-c', 'user.name=a', '-c', 'user.email=a@example.com', '-c', 'commit.gpgsign=false', 'commit', '-m', 'a');
    };
    const check = (FAILING: string, ...parts: string[]) => {
      writeFileSync(path.join(bin, 'ran'), '');
      const options = { cwd, env: { PATH: bin, CHROMIUM: 'absent', FAILING }, encoding: 'utf8' } as const;
      const { status, stdout } = spawnSync(process.execPath, ['--import', STRIP_TYPES, RELEASE, ...parts], options);
      return { status, stdout, ran: readFileSync(path.join(bin, 'ran'), 'utf8').split('\n').filter(Boolean) };
    };
    git('init');
    commit();

    expect(check('mutants', 'coverage', 'mutants')).toMatchObject({ status: 1, ran: ['simulate:coverage', 'mutants'] });
    const resumed = check('');
    expect(resumed).toMatchObject({ status: 1, ran: ['test', 'mutants'] });
    expect(resumed.stdout).toMatch(/^NOT RUN: install\. .*apt-get install .* chromium$/m);
    expect(resumed.stdout).toMatch(/^Passed: coverage, \d+ s, earlier$/m);

    writeFileSync(path.join(cwd, 'change'), '');
    expect(check('', 'mutants')).toMatchObject({ status: 0, stdout: expect.stringContaining('\n0 of ') });
    commit();
    expect(check('').ran).toEqual(['test', 'simulate:coverage', 'mutants']);
    expect(check('edit', 'mutants')).toMatchObject({
      status: 1,
      stdout: expect.stringContaining('NO RESULT: mutants'),
    });
    expect(check('', 'mutant')).toMatchObject({
      status: 1,
      ran: [],
      stdout: expect.stringContaining('no part mutant.'),
    });
  },
);
