/**
 * Audits a group's history, from what its table holds in memory.
 *
 * State: the oldest span and the number of the open segment at the last audit.
 */
import type { Version } from '@kvorum/common';
import type { Invariants } from '../invariants.ts';
import type { HistoryTable } from './history-table.ts';
import type { Span } from './summary.ts';

export class HistoryAudit {
  readonly #history: HistoryTable;
  readonly #isOpenIntent: (revision: Version) => boolean;
  #oldest: Readonly<Span> | undefined;
  #openNumber = 0;

  constructor(history: HistoryTable, isOpenIntent: (revision: Version) => boolean) {
    this.#history = history;
    this.#isOpenIntent = isOpenIntent;
  }

  audit(invariants: Invariants): void {
    const { spans, floor, openNumber, pending } = this.#history.summary;
    let before: Readonly<Span> | undefined;
    let bytes = 0;
    for (const span of spans) {
      const follows = before === undefined || (before.first < span.first && before.through < span.through);
      invariants.check(follows, 'spans are in the order of their segments and revisions');
      before = span;
      bytes += span.bytes;
    }
    invariants.check(bytes === this.#history.bytes, 'the size of the history is that of its spans');
    for (const revision of pending.keys())
      invariants.check(this.#isOpenIntent(revision), 'pending changes belong to an open intent');
    invariants.check(openNumber >= this.#openNumber, 'segment numbers are never reused');
    if (this.#oldest !== undefined && this.#oldest !== spans[0])
      invariants.check(floor >= this.#oldest.through, "the history's floor covers what it has dropped");
    this.#oldest = spans[0];
    this.#openNumber = openNumber;
  }
}
