/** The files of the working tree, committed or not, as they were when the release check started. */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { Inputs } from './inputs.ts';

/** Git ignores this file, which says what npm has installed. */
const INSTALLED_PACKAGES = 'node_modules/.package-lock.json';
/** This test installs the last commit, so it must run again when its inputs have been committed. */
const GIT_INSTALL_TEST = 'packages/kvorum/test/install/install.release.test.ts';
/** The user matters because some tests need root. */
const ENVIRONMENT = [process.version, process.platform, process.arch, process.getuid?.(), process.env['COMPLETE']];

interface Input {
  readonly file: string;
  readonly contentHash: string;
  readonly affects: (check: string) => boolean;
}

export class WorkingTree {
  readonly #versions = versionsNow();
  /** Paths from the root, sorted. */
  readonly files = [...this.#versions.keys()].sort();
  readonly #uncommitted = [...gitFiles('diff', '--name-only', '--no-renames', 'HEAD'), ...untrackedFiles()];
  readonly #contents = new Map(this.files.map((file) => [file, readFileSync(file)]));
  readonly #rules = new Inputs(this.files, (file) => String(this.#contents.get(file)));
  readonly #inputs = [...this.#contents].map(([file, content]): Input => ({
    file,
    contentHash: hash(content),
    affects: this.#rules.affectedBy(file),
  }));
  readonly #keys = new Map<string, string>();

  /** A hash of everything that can affect the check. */
  keyOf(check: string): string {
    const key = this.#keys.get(check) ?? this.#computeKey(check);
    this.#keys.set(check, key);
    return key;
  }

  /** The files that have been written, added or removed since the start. */
  changedFiles(): string[] {
    const versions = versionsNow();
    const files = [...new Set([...this.files, ...versions.keys()])];
    return files.filter((file) => versions.get(file) !== this.#versions.get(file));
  }

  hasChangedFor(check: string): boolean {
    return this.#affecting(check, this.changedFiles()).length > 0;
  }

  #computeKey(check: string): string {
    const inputs = this.#inputs.filter(({ affects }) => affects(check));
    const contents = inputs.map(({ file, contentHash }) => `${file} ${contentHash}`);
    const uncommitted = check === GIT_INSTALL_TEST ? this.#affecting(check, this.#uncommitted) : [];
    return hash([...ENVIRONMENT, ...contents, ...uncommitted].join('\n'));
  }

  #affecting(check: string, files: readonly string[]): string[] {
    return files.filter((file) => this.#rules.affectedBy(file)(check));
  }
}

/** The time of each file's last modification, which also reveals a change that was undone. */
function versionsNow(): Map<string, number> {
  const versions = new Map<string, number>();
  for (const file of [...gitFiles('ls-files', '--cached'), ...untrackedFiles(), INSTALLED_PACKAGES]) {
    const stats = statSync(file, { throwIfNoEntry: false });
    if (stats?.isFile()) versions.set(file, stats.mtimeMs);
  }
  return versions;
}

function untrackedFiles(): string[] {
  return gitFiles('ls-files', '--others', '--exclude-standard');
}

function gitFiles(...args: string[]): string[] {
  return execFileSync('git', [...args, '-z'], { encoding: 'utf8' })
    .split('\0')
    .filter(Boolean);
}

function hash(content: string | Buffer): string {
  return createHash('sha256').update(content).digest('base64url');
}
