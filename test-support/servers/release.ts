/**
 * A built checkout of Kvorum: this one, or an earlier release from git history.
 */
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type * as library from '@kvorum/client';
import type * as local from 'kvorum/local';
import { expect } from 'vitest';
import { withLock } from './lock-file.ts';

const run = promisify(execFile);
const ROOT = fileURLToPath(new URL('../../', import.meta.url));

/** The last release, whose clients and nodes are supported, and the one before it, whose programs are refused. */
const COMMITS = {
  '0.7': 'f463d76b',
  '0.8': '31c3686c',
};

export interface Ended {
  readonly status: unknown;
  readonly output: string;
}

/** Fails unless the command succeeds. */
export async function outputOf(command: Promise<Ended>): Promise<string> {
  const { status, output } = await command;
  expect(status, output).toBe(0);
  return output;
}

async function build(commit: string, root: string): Promise<void> {
  rmSync(root, { recursive: true, force: true });
  mkdirSync(root, { recursive: true });
  await run('git', ['archive', '--output', path.join(root, 'source.tar'), commit], { cwd: ROOT }).catch(
    (cause: unknown) => {
      throw new Error(`release ${commit} is not in the git history; run "git fetch --unshallow"`, { cause });
    },
  );
  await run('tar', ['-xf', 'source.tar'], { cwd: root });
  await run('npm', ['ci', '--ignore-scripts', '--prefer-offline', '--no-audit'], { cwd: root });
  // The two steps of `npm run build`. This checkout's compiler emits the same code several times faster.
  await run(path.join(ROOT, 'node_modules/.bin/tsc'), ['--build', '--noCheck'], { cwd: root });
  await run(process.execPath, ['scripts/bundle.js'], { cwd: root });
}

export class Release {
  static readonly current = new Release(ROOT);
  readonly #root: string;

  private constructor(root: string) {
    this.#root = root;
  }

  /** Builds the release with its own lock file, and keeps the result for the next run. */
  static async of(name: keyof typeof COMMITS): Promise<Release> {
    const commit = COMMITS[name];
    const root = path.join(ROOT, '.kvorum', 'releases', commit);
    const built = path.join(root, 'BUILT');
    if (existsSync(built)) return new Release(root);
    await withLock(`${root}.lock`, async () => {
      // Another test file may have built it meanwhile.
      if (existsSync(built)) return;
      await build(commit, root);
      writeFileSync(built, '');
    });
    return new Release(root);
  }

  get #program(): string {
    return path.join(this.#root, 'packages/kvorum/bin/kvorum.js');
  }

  /**
   * The arguments of Node.js that run a server. The bundle starts with a fraction of the CPU time that the modules
   * need.
   */
  get server(): readonly string[] {
    return [this.#program, 'server'];
  }

  /** Node.js loads it, so that its imports resolve inside its own checkout. */
  get library(): typeof library {
    return createRequire(import.meta.url)(path.join(this.#root, 'packages/client/dist/index.js')) as typeof library;
  }

  /** The entry point `kvorum/local`. */
  get local(): typeof local {
    return createRequire(import.meta.url)(
      path.join(this.#root, 'packages/kvorum/bundle/library/local.js'),
    ) as typeof local;
  }

  /** Runs the program `kvorum` to its end, with empty input. */
  kvorum(...args: string[]): Promise<Ended> {
    return new Promise((resolve) => {
      execFile(
        process.execPath,
        [this.#program, ...args],
        { timeout: 60_000, maxBuffer: 2 ** 26 },
        (error, stdout, stderr) => resolve({ status: error === null ? 0 : error.code, output: stdout + stderr }),
      ).stdin?.end();
    });
  }
}
