/**
 * The durable state of a member: what it has promised, and its log with the ballot in which each entry was accepted.
 *
 * Entries are accepted in order: a member that accepts one in a ballot has the same entries before it as that ballot's
 * leader. So an entry can only be chosen if all earlier ones are. When an entry is replaced, the entries after it were
 * never chosen, and are dropped with it.
 */
import type { Entry } from '../../entry.ts';
import { TermState } from '../term-log/term-state.ts';
import type { TermRun } from '../term-log/terms.ts';
import { acceptBelow, acceptedAt } from './accepted.ts';
import type { MultiPaxosHardState, RecoveredMultiPaxos } from './types.ts';

export class AcceptorState extends TermState<MultiPaxosHardState> {
  #accepted: readonly TermRun[];

  constructor(recovered: RecoveredMultiPaxos) {
    super(recovered);
    this.#accepted = recovered.hardState.accepted;
  }

  /** The ballots in which the entries were accepted. The list is immutable: a change replaces it. */
  get accepted(): readonly TermRun[] {
    return this.#accepted;
  }

  /** Accepts the entries, and all earlier ones, in the promised ballot. Later entries keep their ballots. */
  override takeEntries(from: number, term: number, entries: readonly Entry[]): void {
    super.takeEntries(from, term, entries);
    const end = from + entries.length;
    if (end > 0 && acceptedAt(this.#accepted, end - 1) !== this.term) this.#acceptBelow(end);
  }

  /** Accepts the whole log as the leader of the promised ballot. */
  acceptAll(): void {
    this.#acceptBelow(this.log.length);
    this.distrustWrites();
  }

  #acceptBelow(end: number): void {
    this.#accepted = acceptBelow(this.#accepted, this.term, end, this.log.length);
    this.hardStateChanged = true;
  }

  protected override hardState(): MultiPaxosHardState {
    return { ...this.termHardState(), accepted: this.#accepted };
  }
}
