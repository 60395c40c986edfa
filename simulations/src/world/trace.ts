/**
 * The trace of a run: a running hash of all events, by which two runs are compared, and the latest lines of readable
 * text.
 */
import { murmur3 } from '@kvorum/common';

const LINES_MAX = 400;

export class Trace {
  #hash = 0;
  #events = 0;
  readonly #lines: string[] = [];

  get hash(): string {
    return this.#hash.toString(16).padStart(8, '0');
  }

  get events(): number {
    return this.#events;
  }

  get lines(): readonly string[] {
    return this.#lines;
  }

  /** Adds a delivered frame to the hash. */
  delivered(atUs: number, from: number, to: number, frame: Uint8Array): void {
    this.#mix(atUs, from * 65536 + to, murmur3(frame));
  }

  /** Adds an event to the hash and to the readable lines. */
  note(atUs: number, line: string): void {
    let sum = 0;
    for (let i = 0; i < line.length; i += 1) sum = (Math.imul(sum, 31) + line.charCodeAt(i)) | 0;
    this.#mix(atUs, sum, line.length);
    if (this.#lines.length >= LINES_MAX) this.#lines.splice(0, LINES_MAX / 4);
    this.#lines.push(`${(atUs / 1e6).toFixed(6)} ${line}`);
  }

  #mix(a: number, b: number, c: number): void {
    this.#events += 1;
    for (const value of [a, a / 2 ** 32, b, c]) {
      this.#hash = Math.imul(this.#hash ^ (value | 0), 0x85ebca6b);
      this.#hash = ((this.#hash << 13) | (this.#hash >>> 19)) >>> 0;
    }
  }
}
