/**
 * The simulated world's time: one heap of events ordered by (time, tie, sequence); ties are shuffled by the seed. Times
 * are integer microseconds.
 */
import TinyQueue from 'tinyqueue';

export class ScheduledEvent {
  readonly at: number;
  readonly tie: number;
  readonly sequence: number;
  /** Undefined once the event is cancelled. */
  run: (() => void) | undefined;

  constructor(at: number, tie: number, sequence: number, run: () => void) {
    this.at = at;
    this.tie = tie;
    this.sequence = sequence;
    this.run = run;
  }

  cancel(): void {
    this.run = undefined;
  }
}

export class Schedule {
  #seed: number | undefined;
  readonly #heap = new TinyQueue<ScheduledEvent>([], (a, b) => a.at - b.at || a.tie - b.tie || a.sequence - b.sequence);
  #now = 0;
  #sequence = 0;
  /** The callbacks given to `first`, ordered by time. */
  #firsts: { readonly atUs: number; readonly run: () => void }[] = [];

  /** Without a seed, simultaneous events run in the order in which they were scheduled. */
  constructor(seed: number | undefined) {
    this.#seed = seed;
  }

  /** Microseconds since the world began. */
  get nowUs(): number {
    return this.#now;
  }

  after(delayUs: number, run: () => void): ScheduledEvent {
    this.#sequence += 1;
    const at = this.#now + Math.max(0, Math.round(delayUs));
    const tie = this.#seed === undefined ? 0 : mix(this.#seed ^ this.#sequence);
    const event = new ScheduledEvent(at, tie, this.#sequence, run);
    this.#heap.push(event);
    return event;
  }

  /** Uses another seed to order the simultaneous events that are scheduled from now on. */
  reseed(seed: number): void {
    this.#seed = seed;
  }

  /**
   * Runs the callback before any event at or after `atUs`. The callback is not an event, so it does not affect the
   * order of events.
   */
  first(atUs: number, run: () => void): void {
    this.#firsts = [...this.#firsts, { atUs, run }].sort((a, b) => a.atUs - b.atUs);
  }

  /** Runs the next event; false when there is none. */
  step(): boolean {
    const event = this.#heap.pop();
    if (event === undefined) return false;
    this.#runFirsts(event.at);
    this.#now = event.at;
    event.run?.();
    return true;
  }

  /** Runs all events up to `timeUs`, and advances the clock to that time. */
  runTo(timeUs: number): void {
    while (this.#heap.length > 0 && (this.#heap.peek() as ScheduledEvent).at <= timeUs) this.step();
    this.#runFirsts(timeUs);
    this.#now = Math.max(this.#now, timeUs);
  }

  #runFirsts(timeUs: number): void {
    while (this.#firsts[0] !== undefined && this.#firsts[0].atUs <= timeUs) this.#firsts.shift()?.run();
  }
}

/** MurmurHash3's 32-bit finalizer, which maps consecutive numbers to unrelated ones. */
function mix(value: number): number {
  let bits = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35);
  return (bits ^ (bits >>> 16)) >>> 0;
}
