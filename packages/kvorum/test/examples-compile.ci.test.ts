/**
 * Compiles the manual's examples as strict TypeScript, exactly as they are printed, against the declarations that the
 * packages publish. An example that needs annotations to compile begins with the line `// JavaScript`.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { testBench } from '@kvorum/test-support/servers/bench';
import { read, root } from './install/project.ts';

const BLOCK = /^ *```(?:js|ts|javascript|typescript)\n(.*?)^ *```$/gms;
const MARK = '// JavaScript\n';
const compilerOptions = { strict: true, module: 'nodenext', types: ['node'], skipLibCheck: true, noEmit: true };

const pages = execFileSync('git', ['ls-files', '*README.md', 'docs/*.md'], { cwd: root, encoding: 'utf8' });
const examples = pages
  .trim()
  .split('\n')
  .flatMap((page) => {
    const text = read(root, page);
    // The blank lines give an error the line number that it has in the page.
    return [...text.matchAll(BLOCK)].map(({ 1: code = '', index }) => ({
      page,
      code,
      padding: '\n'.repeat(text.slice(0, index).split('\n').length),
    }));
  });
const compiled = examples.filter(({ code }) => !code.startsWith(MARK));

it.each(['README.md', 'packages/kvorum/README.md'])('the program of %s is not marked as JavaScript', (readme) => {
  expect(compiled.map(({ page }) => page)).toContain(readme);
});

it('every example compiles, or is marked as JavaScript', () => {
  const project = testBench().directory('examples');
  mkdirSync(project, { recursive: true });
  symlinkSync(path.join(root, 'node_modules'), path.join(project, 'node_modules'), 'junction');
  writeFileSync(path.join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions }));
  for (const { page, code, padding } of compiled)
    writeFileSync(path.join(project, `${page.replaceAll('/', '-')}-${padding.length}.mts`), padding + code);

  const tsc = path.join(root, 'node_modules/@typescript/native/bin/tsc');
  const { status, stdout, stderr } = spawnSync(process.execPath, [tsc], { cwd: project, encoding: 'utf8' });
  expect({ status, output: stdout + stderr }).toEqual({ status: 0, output: '' });
});
