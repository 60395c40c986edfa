/**
 * The log of an embedded server: `server.log` in its directory, and the lines before those in `server.log.1`.
 *
 * State: the open file, or the lines that wait for it. Invariants: nothing is written before `open`, so a directory
 * that is refused gets no log; a line that cannot be written is dropped.
 */
import { closeSync, fstatSync, openSync, renameSync, writeSync } from 'node:fs';
import path from 'node:path';
import { Writable } from 'node:stream';
import type { LogOutput } from '../adapters/logs/log-output.ts';

const NAME = 'server.log';
export const LOG_FILES = [NAME, `${NAME}.1`];
const FILE_BYTES_MAX = 1024 * 1024;

export class LogFile implements LogOutput {
  readonly stream = new Writable({
    write: (lines: Buffer, _encoding, done) => {
      this.#write(lines);
      done();
    },
  });
  readonly #file: string;
  #descriptor: number | undefined;

  constructor(directory: string) {
    this.#file = path.join(directory, NAME);
    this.stream.cork();
  }

  open(): void {
    this.stream.uncork();
  }

  flush(done: () => void): void {
    done();
  }

  #write(lines: Buffer): void {
    try {
      this.#descriptor ??= openSync(this.#file, 'a', 0o600);
      writeSync(this.#descriptor, lines);
      if (fstatSync(this.#descriptor).size < FILE_BYTES_MAX) return;
      closeSync(this.#descriptor);
      this.#descriptor = undefined;
      renameSync(this.#file, `${this.#file}.1`);
    } catch {
      // A full disk must not stop the server. If another program holds the file, a later line renames it.
    }
  }
}
