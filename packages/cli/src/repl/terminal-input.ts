/**
 * Routes terminal input to the line editor, or temporarily to a question or the history search. This class is the
 * session's only reader of the real input, so type-ahead survives a change of consumer, and the consumers do not
 * compete over raw mode.
 */
import type { Readable } from 'node:stream';
import { PassThrough } from 'node:stream';
import { isTerminal } from '../text/style.ts';

const CTRL_Z = 0x1a;

/** Inspects a chunk before the line editor sees it. Returns how many of its leading bytes the editor gets. */
export type Intercept = (chunk: Buffer) => number;

export interface Diversion {
  onData(chunk: Buffer): void;
  onEnd(): void;
}

/** Lets the owner of the screen tidy up before Ctrl-Z stops the process, and redraw when it continues. */
export interface JobControl {
  onSuspend(): void;
  onResume(): void;
}

interface RawInput extends Readable {
  setRawMode?(raw: boolean): unknown;
}

export class TerminalInput {
  /** The stream that the line editor reads. */
  readonly editor = new PassThrough();
  readonly #input: RawInput;
  /** Undefined where there is no job control: on Windows, and without a terminal. */
  readonly #jobControl: JobControl | undefined;
  #diversion: Diversion | undefined;
  #intercept: Intercept = (chunk) => chunk.length;
  #hasEnded = false;
  /** Input that a diversion did not consume, kept for the next consumer. */
  #unread: Buffer[] = [];

  constructor(input: Readable, jobControl: JobControl) {
    this.#input = input;
    this.#jobControl = isTerminal(input) && process.platform !== 'win32' ? jobControl : undefined;
    if (this.#jobControl !== undefined) process.on('SIGCONT', this.#onContinue);
    this.#input.setRawMode?.(true);
    input.on('data', this.#onData);
    input.on('end', this.#onEnd);
    input.on('error', this.#onEnd);
    input.resume();
  }

  setIntercept(intercept: Intercept): void {
    this.#intercept = intercept;
  }

  /** Sends all input to the diversion until the returned function is called. */
  divert(diversion: Diversion): () => void {
    this.#diversion = diversion;
    if (this.#hasEnded) diversion.onEnd();
    this.#deliverUnread();
    return () => {
      if (this.#diversion === diversion) this.#diversion = undefined;
    };
  }

  /**
   * Pushes input back. The next diversion gets it if one begins in this turn of the event loop; otherwise the line
   * editor does.
   */
  unread(chunk: Buffer): void {
    if (chunk.length === 0) return;
    this.#unread.push(chunk);
    setImmediate(() => this.#deliverUnread());
  }

  #deliverUnread(): void {
    const chunks = this.#unread;
    this.#unread = [];
    for (const chunk of chunks) this.#onData(chunk);
  }

  /** Handles the chunk as if the user had typed it. */
  feed(chunk: Buffer): void {
    this.#onData(chunk);
  }

  release(): void {
    process.off('SIGCONT', this.#onContinue);
    this.#input.off('data', this.#onData);
    this.#input.off('end', this.#onEnd);
    this.#input.off('error', this.#onEnd);
    this.#input.setRawMode?.(false);
    this.#input.pause();
  }

  readonly #onData = (data: Buffer | string): void => {
    const chunk = typeof data === 'string' ? Buffer.from(data) : data;
    if (chunk.length === 0) return;
    // Keep Ctrl-Z from readline, which would stop the process with the terminal in raw mode and stay paused afterwards.
    if (chunk.includes(CTRL_Z)) {
      const otherBytes = chunk.filter((byte) => byte !== CTRL_Z);
      this.#onData(Buffer.from(otherBytes));
      this.#suspend();
      return;
    }
    if (this.#diversion !== undefined) {
      this.#diversion.onData(chunk);
      return;
    }
    const editorBytes = this.#intercept(chunk);
    if (editorBytes > 0) this.editor.write(chunk.subarray(0, editorBytes));
  };

  #suspend(): void {
    if (this.#jobControl === undefined) return;
    this.#jobControl.onSuspend();
    this.#input.setRawMode?.(false);
    // Signal the whole job, as a terminal does. Otherwise the shell would keep waiting for a parent such as npx.
    process.kill(0, 'SIGTSTP');
    // Restore raw mode here too: without a shell to continue the job, the signal is discarded and no SIGCONT follows.
    this.#input.setRawMode?.(true);
  }

  readonly #onContinue = (): void => {
    // Toggle raw mode, because the shell has reset the terminal and Node.js skips a mode that it believes to be set.
    this.#input.setRawMode?.(false);
    this.#input.setRawMode?.(true);
    this.#jobControl?.onResume();
  };

  readonly #onEnd = (): void => {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#diversion?.onEnd();
    this.editor.end();
  };
}
