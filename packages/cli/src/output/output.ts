/**
 * The two ways out: data on one stream, everything else on the other.
 *
 * Invariant: after the first failed write of data (full disk, `| head -1`) no more data is written, `broken` is
 * aborted, and `finish` does not return status 0.
 */
import type { Writable } from 'node:stream';
import { exitStatus } from '../process/exit-status.ts';
import { completeShortWrites, reportLostOutput } from '../process/standard-streams.ts';
import type { Environment, Paint } from '../text/style.ts';
import { hasColours, painter } from '../text/style.ts';
import { escapeOutput, toJsonLine } from '../text/terminal-text.ts';

const LINE_FEED = 0x0a;

export class Output {
  readonly data: Writable;
  readonly notices: Writable;
  readonly env: Environment;
  readonly paintData: Paint;
  readonly paintNotice: Paint;
  readonly #isDataPainted: boolean;
  #failure: Error | undefined;
  /** Resolves when the latest write of data has succeeded or failed. */
  #written: Promise<void> = Promise.resolve();
  #inLine = false;
  /** Whether the lost output includes the result of a command that has changed something. */
  #isWriteUnreported = false;
  readonly #broken = new AbortController();

  constructor(data: Writable, notices: Writable, env: Environment) {
    this.data = data;
    this.notices = notices;
    this.env = env;
    this.paintData = painter(data, env);
    this.paintNotice = painter(notices, env);
    this.#isDataPainted = hasColours(data, env);
    completeShortWrites(data);
    data.on('error', this.#onError);
    notices.on('error', ignore);
  }

  /** Aborted when data can no longer be written. */
  get broken(): AbortSignal {
    return this.#broken.signal;
  }

  writeData(chunk: string | Uint8Array): void {
    if (this.broken.aborted || chunk.length === 0) return;
    this.#written = new Promise((resolve) => {
      this.data.write(chunk, (error) => {
        if (error) this.#onError(error);
        resolve();
      });
    });
    this.#inLine = chunk.at(-1) !== LINE_FEED && chunk.at(-1) !== '\n';
  }

  printLine(line: string): void {
    this.writeData(`${escapeOutput(line, this.#isDataPainted)}\n`);
  }

  printJson(value: object): void {
    this.writeData(`${toJsonLine(value)}\n`);
  }

  /** Call this after printing the result of a command that has changed something. Its loss then gives status 4. */
  async flushWriteResult(): Promise<void> {
    await this.flushed();
    this.#isWriteUnreported ||= this.broken.aborted;
  }

  /** Data may end anywhere; a prompt would be written over the rest of its last line. */
  endLine(): void {
    if (this.#inLine) this.printLine('');
  }

  notice(line: string): void {
    if (!this.notices.destroyed) this.notices.write(`${escapeOutput(line, hasColours(this.notices, this.env))}\n`);
  }

  /** Waits until the data stream takes more. */
  async drained(): Promise<void> {
    if (this.data.writableNeedDrain) await this.flushed();
  }

  /** Waits until all data is written or `broken` is aborted. */
  flushed(): Promise<void> {
    return this.#unlessBroken(this.#written);
  }

  /** Leaves the streams as they were found, once what was written is out. */
  async release(): Promise<void> {
    await Promise.all([this.flushed(), this.#unlessBroken(flush(this.notices))]);
    this.data.off('error', this.#onError);
    this.data.on('error', ignore);
  }

  /** Releases the streams and returns the exit status. Lost output outranks every status but an unknown outcome. */
  async finish(status: number): Promise<number> {
    await this.release();
    if (this.#failure === undefined) return status;
    const lost = reportLostOutput(this.#failure, this.#isWriteUnreported, (line) => this.notice(line));
    return status === exitStatus.unknown ? status : lost;
  }

  #unlessBroken(wait: Promise<void>): Promise<void> {
    if (this.broken.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      const done = (): void => {
        this.broken.removeEventListener('abort', done);
        resolve();
      };
      this.broken.addEventListener('abort', done);
      void wait.then(done);
    });
  }

  readonly #onError = (error: Error): void => {
    this.#failure ??= error;
    this.#broken.abort();
  };
}

/** An empty write calls back when everything before it is out. */
function flush(stream: Writable): Promise<void> {
  if (stream.destroyed || stream.writableEnded || stream.writableLength === 0) return Promise.resolve();
  return new Promise((resolve) => stream.write('', () => resolve()));
}

function ignore(): void {}
