/**
 * Shows the progress of the runs. A terminal gets one line that is rewritten, and any other output gets an occasional
 * new line.
 */
import { clockTime, count, duration, several, speed } from './figures.ts';

const TERMINAL_PAUSE_MS = 200;
const LOG_PAUSE_MS = 30_000;
const ERASE_LINE = '\r\u001b[K';

export interface Figures {
  /** Names the current run. */
  readonly label: string;
  readonly done: number;
  readonly total: number;
  readonly operations: number;
  readonly faults: number;
  readonly simulatedMs: number;
  readonly failures: number;
}

export function progressText(figures: Figures, elapsedMs: number, now: Date): string {
  const { label, done, total, operations, faults, failures } = figures;
  // A coverage stage runs further seeds than planned until it has reached everything, so its end is unknown.
  const canEstimate = done > 0 && done <= total;
  const leftMs = canEstimate ? ((total - done) * elapsedMs) / done : undefined;
  return [
    `${label}: ${count(done)} of ${several(total, 'seed')}`,
    ...(failures > 0 ? [`${count(failures)} failed`] : []),
    `${count(operations)} operations checked`,
    several(faults, 'fault'),
    `${speed(figures.simulatedMs, elapsedMs)} real time`,
    ...(leftMs === undefined ? [] : [`ends ${clockTime(new Date(now.getTime() + leftMs))}, in ${duration(leftMs)}`]),
  ].join(', ');
}

export interface Terminal {
  write(text: string): unknown;
  readonly isTTY?: boolean;
  readonly columns?: number;
}

/** The line of progress. While it is shown, all other output must go through `around`. */
export class ProgressLine {
  readonly #terminal: Terminal;
  readonly #nowMs: () => number;
  #writtenMs: number;
  #shown = '';

  constructor(terminal: Terminal, nowMs: () => number = () => performance.now()) {
    this.#terminal = terminal;
    this.#nowMs = nowMs;
    // The first line also waits for the pause, so a short command prints none.
    this.#writtenMs = nowMs();
  }

  /** Writes the line if an update is due. `text` is called only then. */
  update(text: () => string): void {
    const terminal = this.#terminal.isTTY === true;
    const nowMs = this.#nowMs();
    if (nowMs - this.#writtenMs < (terminal ? TERMINAL_PAUSE_MS : LOG_PAUSE_MS)) return;
    this.#writtenMs = nowMs;
    if (!terminal) {
      this.#terminal.write(`${text()}\n`);
      return;
    }
    // A line that wraps could not be erased.
    this.#shown = text().slice(0, (this.#terminal.columns ?? 80) - 1);
    this.#terminal.write(`${ERASE_LINE}${this.#shown}`);
  }

  /** Erases the line, calls `print`, and restores the line. */
  around(print: () => void): void {
    if (this.#shown !== '') this.#terminal.write(ERASE_LINE);
    print();
    if (this.#shown !== '') this.#terminal.write(this.#shown);
  }

  end(): void {
    if (this.#shown !== '') this.#terminal.write(ERASE_LINE);
    this.#shown = '';
  }
}
