import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { claimIgnoredDirectory } from '../../src/adapters/storage/data-directory.ts';
import { checkDataFormat } from '../../src/adapters/storage/format-file.ts';
import { hideFromGit, makeIgnoredDirectory } from '../../src/adapters/storage/ignored-directory.ts';

const hasGit = spawnSync('git', ['--version']).status === 0;

describe('a data directory that Git ignores', () => {
  let project: string;
  beforeEach(() => {
    project = mkdtempSync(path.join(tmpdir(), 'kvorum-ignored-'));
  });
  afterEach(() => rmSync(project, { recursive: true }));

  it.runIf(hasGit)('hides its data, and none of the files beside it', () => {
    const git = (...args: string[]): string => execFileSync('git', args, { cwd: project, encoding: 'utf8' });
    git('init', '--quiet');
    const directory = claimIgnoredDirectory(path.join(project, '.kvorum', 'node-1'));
    checkDataFormat(directory.path);
    writeFileSync(path.join(project, '.kvorum', 'server.toml'), '');
    expect(git('status', '--porcelain', '--untracked-files=all')).toBe('?? .kvorum/server.toml\n');
    directory.release();
  });

  it('adds nothing to a directory that exists', () => {
    makeIgnoredDirectory(project);
    expect(readdirSync(project)).toEqual([]);
  });

  it("keeps the user's own .gitignore", () => {
    const directory = path.join(project, 'data');
    mkdirSync(directory);
    writeFileSync(path.join(directory, '.gitignore'), '*.log\n');
    hideFromGit(directory);
    expect(readFileSync(path.join(directory, '.gitignore'), 'utf8')).toBe('*.log\n');
  });
});
