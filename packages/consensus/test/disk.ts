/** The simulated disk of one replica: holds exactly what completed persists wrote. */
import type { Entry } from '../src/entry.ts';
import type { Persist, RecoveredLog } from '../src/replicated-log.ts';
import type { TestedTypes } from './log-cluster.ts';
import { entryText } from './transcript.ts';

export class Disk<T extends TestedTypes> {
  hardState: T['hardState'];
  compactedIndex = 0;
  /** Entries below this position are applied to the durable state. */
  stateIndex = 0;
  /** The proof of a snapshot installed from another replica. It is kept until the log on disk reflects the snapshot. */
  installed: T['proof'] | undefined;
  /** Whether nothing was ever written. A replica that starts from a blank disk is new. */
  blank = true;
  readonly #entries = new Map<number, Entry>();

  constructor(blank: T['hardState']) {
    this.hardState = blank;
  }

  get logLength(): number {
    return this.compactedIndex + this.#entries.size;
  }

  at(index: number): Entry | undefined {
    return this.#entries.get(index);
  }

  /** Writes as the contract of `Persist` says, and checks that what results is a log without holes. */
  apply(persist: Persist<T>): void {
    this.blank = false;
    if (persist.append !== undefined) {
      const { from, entries } = persist.append;
      for (const index of [...this.#entries.keys()]) if (index >= from) this.#entries.delete(index);
      entries.forEach((entry, i) => this.#entries.set(from + i, entry));
    }
    if (persist.hardState !== undefined) this.hardState = persist.hardState;
    if (persist.compactedIndex !== undefined) {
      this.compactedIndex = persist.compactedIndex;
      for (const index of [...this.#entries.keys()]) if (index < persist.compactedIndex) this.#entries.delete(index);
    }
    const { logLength } = persist.receipt;
    if (this.logLength !== logLength) throw new Error(`disk log ends at ${this.logLength}, receipt says ${logLength}`);
    for (let i = this.compactedIndex; i < logLength; i += 1) {
      if (!this.#entries.has(i)) throw new Error(`hole at ${i} in the log on disk`);
    }
    if (logLength >= this.stateIndex && this.compactedIndex >= this.stateIndex) this.installed = undefined;
    if (this.hardState.decidedIndex > logLength) throw new Error('decided index on disk is past the log on disk');
  }

  recovered(): RecoveredLog<T['hardState']> {
    const entries: Entry[] = [];
    for (let i = this.compactedIndex; i < this.logLength; i += 1) entries.push(this.#entries.get(i) as Entry);
    return { hardState: this.hardState, compactedIndex: this.compactedIndex, entries };
  }

  /** Returns the stored log as text, e.g. "3:[d e]". */
  text(): string {
    const { compactedIndex, entries } = this.recovered();
    return `${compactedIndex}:[${entries.map(entryText).join(' ')}]`;
  }
}
