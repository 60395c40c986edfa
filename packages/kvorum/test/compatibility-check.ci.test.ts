/** How `npm run check:compatibility` selects the last release's tests, and judges their results. */
import { describe, expect, it } from 'vitest';
import { publicTestsOf, usesChanged } from '../../../scripts/check/src/compatibility/public-tests.ts';
import { problemsOf } from '../../../scripts/check/src/compatibility/verdict.ts';

describe('the selection of public API tests', () => {
  const FILE = 'packages/client/test/a.test.ts';
  const IMPORTS = `
    import { open } from '../src/index.ts';
    import { hidden, KEYS_MAX } from '../src/hidden.ts';
    import { sibling } from '@kvorum/common/internal';
    import { clean, tainted as renamed } from './helper.ts';`;
  const HELPER = `import { hidden } from '../src/hidden.ts'; export const clean = 1; export const tainted = hidden;`;
  const LEFT_OUT = [{ file: FILE, literal: 'foreign', reason: 'The client would dial it.' }];
  const selectAll = (code: string) => {
    const read = (file: string) => (file === FILE ? IMPORTS + code : HELPER);
    return publicTestsOf([FILE], ['packages/client/src/index.ts'], read, LEFT_OUT);
  };
  const select = (code: string) => selectAll(code).get(FILE);

  it.each([
    [FILE, true],
    ['packages/client/test/helper.ts', true],
    ['packages/client/test/__snapshots__/a.test.ts.snap', true],
    // The test reads a constant of this file.
    ['packages/client/src/hidden.ts', true],
    ['docs/guide/locks.md', true],
    ['docs/tour.md', false],
    ['packages/client/test/b.test.ts', false],
  ])('runs a file after a change of %s: %s', (changed, isDue) => {
    const pruned = selectAll("it('a', (page) => new URL(`../../../docs/guide/${page}`, import.meta.url));");
    expect(usesChanged(FILE, pruned, [changed])).toBe(isDue);
  });

  it.each([
    ['an entry point', `it('a', () => open());`],
    ['a constant', `it('a', () => KEYS_MAX);`],
    ['an internal type', `it('a', () => open() as typeof hidden);`],
    ['its own variable with an internal name', `it('a', (hidden) => hidden);`],
    ['the public part of a helper', `it('a', () => clean);`],
    ['a program', `it('a', () => new URL('../bin/client.js', import.meta.url));`],
  ])('keeps a test that uses %s', (_, code) => {
    expect(select(code)).toMatchObject({ hasTests: true, text: expect.stringContaining(code) });
  });

  it.each([
    ['an internal module', `it('gone', () => ({ hidden }));`],
    ['an internal entry point', `it.each([sibling])('gone', () => {});`],
    ['internals through functions', `it('gone', () => a()); const a = () => b(); function b() { hidden(); }`],
    ['internals through a helper', `it('gone', () => renamed);`],
    ['internals through a hook', `describe('s', () => { beforeAll(hidden); it('gone', open); });`],
    ['an internal file', `it('gone', () => new URL('../dist/hidden.js', import.meta.url));`],
    ['a string that is left out', `it.each([{ host: 'foreign' }])('gone', open);`],
  ])('removes a test that uses %s, and keeps its neighbour', (_, code) => {
    expect(select(code).hasTests).toBe(false);
    const { text } = select(`describe('outer', () => { ${code} it('kept', open); });`);
    expect(text).not.toContain('gone');
    expect(text).toContain(`it('kept', open);`);
  });
});

describe('the compatibility check', () => {
  const resultOf = (name: string, ...failures: string[]) => ({
    file: `packages/${name}/test/a.test.ts`,
    errors: [],
    tests: [{ title: 'a', failures }],
  });
  const others = ['client', 'cli', 'redis'].map((name) => resultOf(name));
  const listed = {
    file: resultOf('http').file,
    title: 'a',
    failure: 'got 2',
    reason: 'added field',
    change: 'Adds 2.',
  };

  it('passes if exactly the listed tests fail', () => {
    expect(problemsOf([...others, resultOf('http', 'it got 2')], [listed], [])).toEqual([]);
  });

  it.each([
    ['an unlisted failure', resultOf('http', 'got 2'), [], 'got 2'],
    ['another failure of a listed test', resultOf('http', 'got 2', 'got 3'), [listed], 'got 3'],
    ['a listed test that passes', resultOf('http'), [listed], 'did not occur'],
    ['a listed test that does not exist', resultOf('http'), [{ ...listed, file: 'absent' }], 'did not occur'],
    ['a file that does not load', { ...resultOf('http'), errors: ['no module'] }, [], 'no module'],
    ['a surface without tests', { ...resultOf('http'), tests: [] }, [], 'HTTP\nNo test'],
  ])('fails for %s', (_, result, differences, problem) => {
    expect(problemsOf([...others, result], differences, [])).toEqual([expect.stringContaining(problem)]);
  });

  it('passes if all files of a surface equal the current tests', () => {
    expect(problemsOf(others, [], [], [resultOf('http').file])).toEqual([]);
  });

  it('ignores what the filters leave out, but fails for a filter without tests', () => {
    expect(problemsOf([resultOf('redis')], [listed], ['redis', 'typo'])).toEqual([expect.stringContaining('typo')]);
  });
});
