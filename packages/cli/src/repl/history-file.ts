/**
 * The history file holds the commands of earlier sessions, one per line, oldest first. Only its owner may read it,
 * because it contains keys and values. Several sessions may append to it at the same time. If the file is unusable, the
 * session continues without saving its history. Only a regular file is ever read or changed, so /dev/null turns the
 * history off.
 */
import { appendFileSync, chmodSync, readFileSync, realpathSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { BRIEF_WAIT_MS_MAX, retryIfHeldSync } from '@kvorum/client/held-files/internal';
import { hideTokens } from '@kvorum/client';
import { expandHome, homeDirectory } from '../process/home-path.ts';
import type { Environment } from '../text/style.ts';
import { hideRedisPassword } from '../arguments/redis-url.ts';

export const HISTORY_LINES_MAX = 1000;
/** The file is shortened when it has grown to this many times the limit. */
const TRIM_FACTOR = 2;
/** The length of the longest line that the history keeps. */
const LINE_CHARS_MAX = 4096;
const OWNER_ONLY = 0o600;

/** Returns KVORUM_HISTFILE, or by default a file in the home directory; undefined if there is neither. */
export function historyPath(env: Environment): string | undefined {
  const configured = env['KVORUM_HISTFILE'];
  if (configured === '') return undefined;
  if (configured !== undefined) return expandHome(configured, env['HOME']);
  const home = env['HOME'] ?? homeDirectory();
  return home === undefined ? undefined : join(home, '.kvorum_history');
}

export class HistoryFile {
  #path: string | undefined;
  #lines: string[] = [];
  /** Why the history cannot be saved. The REPL reports it once, at startup. */
  trouble: string | undefined;

  constructor(path: string | undefined) {
    this.#path = path;
    this.#load();
  }

  get lines(): readonly string[] {
    return this.#lines;
  }

  add(line: string): void {
    if (line.trim() === '' || line.length > LINE_CHARS_MAX || line === this.#lines.at(-1)) return;
    this.#lines.push(line);
    if (this.#lines.length > HISTORY_LINES_MAX) this.#lines.shift();
    this.#withFile((path) => {
      const redacted = hideRedisPassword(hideTokens(line));
      appendFileSync(path, `${redacted}\n`, { mode: OWNER_ONLY });
    });
  }

  #load(): void {
    this.#withFile((path) => {
      const stats = statSync(path, { throwIfNoEntry: false });
      if (stats === undefined) return;
      if (stats.isDirectory()) throw new Error(`${path} is a directory`);
      if (!stats.isFile()) {
        this.#path = undefined;
        return;
      }
      const content = readFileSync(path, 'utf8');
      // New lines are appended as UTF-8, so even UTF-16 with a byte order mark is unusable.
      if (/^\s*.*\0/.test(content)) throw new Error(`${path} is UTF-16, UTF-32 or binary data; save it as UTF-8`);
      chmodSync(path, OWNER_ONLY);
      const lines = content.split(/\r?\n/).filter((line) => line !== '');
      this.#lines = lines.slice(-HISTORY_LINES_MAX);
      if (lines.length >= HISTORY_LINES_MAX * TRIM_FACTOR) this.#rewrite(realpathSync(path));
    });
  }

  #rewrite(path: string): void {
    const temporaryPath = `${path}.${process.pid}`;
    writeFileSync(temporaryPath, `${this.#lines.join('\n')}\n`, { mode: OWNER_ONLY });
    retryIfHeldSync(() => renameSync(temporaryPath, path), BRIEF_WAIT_MS_MAX);
  }

  /** Runs `action` if there is a usable file. The first error ends all further use of the file. */
  #withFile(action: (path: string) => void): void {
    if (this.#path === undefined || this.trouble !== undefined) return;
    try {
      action(this.#path);
    } catch (error) {
      this.trouble = `the history cannot be saved: ${(error as Error).message}`;
    }
  }
}
