/**
 * The progress of a server's start, in memory that its threads share, and the notice of a slow start. A notice bypasses
 * the logger: no log level hides it, and the storage thread writes it while the main thread is blocked.
 *
 * State: the current step, the port, and a count of each thread's signs of life. Invariant: if the system chooses the
 * port, the line with the address precedes every notice, and is written once.
 */
import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads';
import type { Address } from '@kvorum/common';
import { formatAddress } from '@kvorum/common';
import { escapeControls } from '../logs/escape-controls.ts';
import type { LogFormat } from '../logs/log-options.ts';

/** The time before the first notice, and between two notices. */
export const NOTICE_INTERVAL_MS = 10_000;

/** What each step waits for. */
const STEPS = {
  program: () => 'its program to load',
  port: () => 'its ports to open',
  certificates: () => 'its certificates to be read',
  lock: (directory) => `the lock and the format of ${directory}`,
  space: (directory) => `the measurement of the free space in ${directory}`,
  log: (directory) => `the recovery of the node records and the WAL in ${directory}`,
  state: (directory) => `the storage thread to open the state in ${directory}`,
  replicas: (directory) => `the recovery of the replicas in ${directory}`,
  done: () => 'nothing',
} satisfies Record<string, (directory: string) => string>;

export type StartStep = keyof typeof STEPS;
const STEP_NAMES = Object.keys(STEPS) as StartStep[];

const CELL = { step: 0, port: 1, isAddressClaimed: 2, main: 3, storage: 4 };
const SHARED_KEY = 'kvorum start';

export interface StartFacts {
  readonly directory: string;
  readonly format: LogFormat;
  /** The host to listen on, if programs learn the port from the first line of the log. */
  readonly hostToAnnounce: string | undefined;
}

interface Shared extends StartFacts {
  readonly cells: Int32Array;
}

export function listensOn(address: Address, directory: string): string {
  return `listens on ${formatAddress(address)}, data in ${directory}`;
}

export class StartProgress {
  readonly #facts: StartFacts;
  readonly #cells: Int32Array;

  private constructor({ cells, ...facts }: Shared) {
    this.#facts = facts;
    this.#cells = cells;
  }

  /** Shares the progress with the threads that start afterwards. */
  static begin(facts: StartFacts): StartProgress {
    const bytes = Object.keys(CELL).length * Int32Array.BYTES_PER_ELEMENT;
    const shared: Shared = { ...facts, cells: new Int32Array(new SharedArrayBuffer(bytes)) };
    setEnvironmentData(SHARED_KEY, shared);
    return new StartProgress(shared);
  }

  /** Returns undefined in a thread that no server has started. */
  static inherited(): StartProgress | undefined {
    const shared = getEnvironmentData(SHARED_KEY) as Shared | undefined;
    return shared && new StartProgress(shared);
  }

  get step(): StartStep {
    return STEP_NAMES[Atomics.load(this.#cells, CELL.step)] as StartStep;
  }

  enter(step: StartStep): void {
    Atomics.store(this.#cells, CELL.step, STEP_NAMES.indexOf(step));
  }

  setPort(port: number): void {
    Atomics.store(this.#cells, CELL.port, port);
  }

  /** Returns true to the one caller that must write the line with the address. */
  claimAddressLine(): boolean {
    return Atomics.exchange(this.#cells, CELL.isAddressClaimed, 1) === 0;
  }

  showLife(thread: 'main' | 'storage'): void {
    Atomics.add(this.#cells, CELL[thread], 1);
  }

  signsOfLife(thread: 'main' | 'storage'): number {
    return Atomics.load(this.#cells, CELL[thread]);
  }

  /** Returns the lines to write now. There are none while the address must come first, and is not known yet. */
  notice(): string {
    const { directory, hostToAnnounce: host } = this.#facts;
    const seconds = Math.round(process.uptime());
    const message = `the start has taken ${seconds} s so far, and waits for ${STEPS[this.step](directory)}`;
    const notice = this.#line('warn', message, 'start.slow');
    if (host === undefined) return notice;
    const port = Atomics.load(this.#cells, CELL.port);
    if (port === 0) return '';
    return this.claimAddressLine() ? this.#line('info', listensOn({ host, port }, directory)) + notice : notice;
  }

  /** Formats a line as the logger does. */
  #line(level: 'info' | 'warn', message: string, event?: string): string {
    const now = new Date();
    const localTime = `${now.toTimeString().slice(0, 8)}.${String(now.getMilliseconds()).padStart(3, '0')}`;
    const line =
      this.#facts.format === 'json'
        ? JSON.stringify({ event, level, message, timestamp: now.toISOString() })
        : `${localTime} ${level} ${message}`;
    return `${escapeControls(line)}\n`;
  }
}
