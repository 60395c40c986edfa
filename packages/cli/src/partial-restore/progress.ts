/** The progress lines of a partial restore. They are plain lines, so a log gets them as a terminal does. */
import { setImmediate } from 'node:timers/promises';
import type { CommandContext } from '../command.ts';

const LINE_INTERVAL_MS = 2000;
const SLICE_MS = 20;

export class Progress {
  readonly #context: CommandContext;
  #shownMs = performance.now();
  #yieldedMs = performance.now();

  constructor(context: CommandContext) {
    this.#context = context;
  }

  show(describe: () => string): void {
    if (performance.now() - this.#shownMs < LINE_INTERVAL_MS) return;
    this.#shownMs = performance.now();
    this.#context.output.notice(`restore: ${describe()}`);
  }

  /** Like `show`, in a long loop. It lets the event loop serve connections and Ctrl-C, and throws after the latter. */
  async step(describe: () => string): Promise<void> {
    if (performance.now() - this.#yieldedMs >= SLICE_MS) {
      await setImmediate();
      this.#yieldedMs = performance.now();
    }
    this.#context.signal.throwIfAborted();
    this.show(describe);
  }
}
