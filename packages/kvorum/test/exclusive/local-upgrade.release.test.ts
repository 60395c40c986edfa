/** `kvorum local` upgrades the folders of earlier releases by itself. */
import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import path from 'node:path';
import { describe, expect } from 'vitest';
import { fingerprint, unpack } from '@kvorum/test-support/fixture';
import { it, LOCAL, served, valuesOf } from '../process/support/stored-cluster.ts';

describe.concurrent('kvorum local', () => {
  function unpackOldFolders(cwd: string) {
    const expected = unpack('lmdb', cwd);
    for (const node of [1, 2, 3]) renameSync(path.join(cwd, `n${node}`), path.join(cwd, LOCAL, `node-${node}`));
    return expected;
  }

  it.for([4, 5, 6])('finalizes a cluster of format %i', async (format, { at, local }) => {
    const expected = unpack(`format-${format}`, at('.'));
    expect(await local('count')).toBe(`${Object.keys(expected).length}\n`);
    for (const node of [1, 2, 3]) expect(readFileSync(at(`n${node}/FORMAT`), 'utf8')).toBe('12\n');
  });

  it('migrates the folders of ffc11a1 once, keeps them, and recovers from interruptions', async ({
    cwd,
    at,
    local,
  }) => {
    const expected = valuesOf(unpackOldFolders(cwd));
    const before = fingerprint(at('node-1'));
    // As after a crash before the commit point.
    mkdirSync(at('migrating/cluster-x/n1'), { recursive: true });
    await local('put A B');
    // As after a crash behind it.
    mkdirSync(at('migrated'));
    renameSync(at('n3'), at('migrated/n3'));
    expect(valuesOf(await served(at('.')))).toEqual(expected.set('41', '42'));
    expect(fingerprint(at('node-1'))).toBe(before);
    expect(readdirSync(at('.'))).toEqual(['.gitignore', 'n1', 'n2', 'n3', 'node-1', 'node-2', 'node-3']);
  });

  it('replaces an empty cluster beside the old folders', async ({ cwd, local }) => {
    await local('');
    const keys = Object.keys(unpackOldFolders(cwd)).length;
    expect(await local('count')).toBe(`${keys}\n`);
  });

  it('serves the existing cluster instead of migrating old folders if it has keys', async ({ cwd, local }) => {
    await local('put own 1');
    unpackOldFolders(cwd);
    expect(await local('keys')).toBe('own\n');
  });

  it('forms no cluster beside folders that it cannot migrate', async ({ cwd, at, local }) => {
    unpackOldFolders(cwd);
    for (const node of [2, 3]) rmSync(at(`node-${node}`), { recursive: true });
    await expect(local('')).rejects.toThrow('too few directories');
    expect(readdirSync(at('.'))).toEqual(['.gitignore', 'node-1']);
  });
});
