/** Checks the invariants of term-based logs: one leader per term, log matching, and leader completeness. */
import type { NodeId } from '@kvorum/common';
import type { Entry } from '../src/entry.ts';
import type { ReplicatedLog } from '../src/replicated-log.ts';
import type { TermRun } from '../src/lab/term-log/terms.ts';
import { LogTerms } from '../src/lab/term-log/terms.ts';
import type { TermHardState, TermLogTypes } from '../src/lab/term-log/types.ts';
import { entryText } from './transcript.ts';

type View = Pick<
  ReplicatedLog<TermLogTypes<unknown, TermHardState>>,
  'compactedIndex' | 'decidedIndex' | 'entries' | 'logLength' | 'term'
> & { snapshotProof(): readonly TermRun[] };

export class TermLogs {
  readonly #leaders = new Map<number, NodeId>();
  /** The entry that was created at each position and term, with the term of the entry before it. */
  readonly #made = new Map<string, string>();

  check(id: NodeId, replica: View): void {
    const terms = new LogTerms(replica.snapshotProof());
    const from = Math.max(replica.decidedIndex, replica.compactedIndex);
    for (const [offset, entry] of replica.entries(from, replica.logLength).entries()) {
      const index = from + offset;
      const name = `${index} of term ${terms.before(index + 1)}`;
      const made = `${entryText(entry)} after term ${terms.before(index)}`;
      const known = this.#made.get(name) ?? made;
      if (known !== made) throw new Error(`logs do not match: ${name} is ${known} and, on n${id}, ${made}`);
      this.#made.set(name, made);
    }
  }

  /**
   * Checks that a term has only one leader, and that the newest leader holds `decided`: the entries that any replica
   * has decided so far.
   */
  checkLeader(id: NodeId, replica: View, decided: readonly Entry[]): void {
    const { number } = replica.term;
    const known = this.#leaders.get(number);
    if (known === id) return;
    if (known !== undefined) throw new Error(`n${known} and n${id} both lead term ${number}`);
    const isLatest = Math.max(0, ...this.#leaders.keys()) < number;
    this.#leaders.set(number, id);
    if (!isLatest) return;
    decided.slice(replica.decidedIndex).forEach((entry, offset) => {
      const index = replica.decidedIndex + offset;
      const own = index < replica.logLength ? replica.entries(index, index + 1)[0] : undefined;
      if (own !== undefined && entryText(own) === entryText(entry)) return;
      throw new Error(`n${id} leads term ${number} and lacks ${entryText(entry)}, decided at ${index}`);
    });
  }
}
