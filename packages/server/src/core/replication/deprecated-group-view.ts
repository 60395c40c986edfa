/**
 * The members that `GroupView` had in release ffc11a1, derived from the current ones.
 */
import type { Ballot, Entry, Term } from '@kvorum/consensus';
import type { LogView } from './replication-protocol.ts';

export abstract class DeprecatedGroupView {
  abstract readonly serves: boolean;
  abstract readonly term: Term;
  abstract readonly log: LogView | undefined;

  /** @deprecated Use `serves`. */
  get leading(): boolean {
    return this.serves;
  }

  /** @deprecated Use `term`. */
  get ballot(): Ballot {
    // A term of Sequence Paxos is a ballot, and brings its own priority.
    return { priority: 0, ...this.term };
  }

  /** @deprecated Use `log.decidedIndex`. */
  get decidedIndex(): number {
    return this.log?.decidedIndex ?? 0;
  }

  /** @deprecated Use `log.compactedIndex`. */
  get compactedIndex(): number {
    return this.log?.compactedIndex ?? 0;
  }

  /** @deprecated Use `log.logLength`. */
  get logLength(): number {
    return this.log?.logLength ?? 0;
  }

  /** @deprecated Use `log.entries`. */
  entries(from: number, to: number): readonly Entry[] {
    return this.log?.entries(from, to) ?? [];
  }
}
