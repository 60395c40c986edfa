/**
 * The candidate for a ballot. It collects promises, with the accepted entries, for all positions that it does not know
 * to be decided (Lamport, "Paxos Made Simple", 2001, section 3; the scouts of van Renesse and Altinbuken, "Paxos Made
 * Moderately Complex", 2015, section 2).
 */
import type { NodeId } from '@kvorum/common';
import type { Entry } from '../../entry.ts';
import { majorityOf } from '../../quorum.ts';
import { LogTerms } from '../term-log/terms.ts';
import { acceptedAt } from './accepted.ts';
import type { PhaseOneMessageOf } from './messages.ts';
import type { MultiPaxosComponents } from './components.ts';

/** What one member has accepted, as far as its entries have arrived. */
type Promised = Omit<PhaseOneMessageOf<'promise'>, 'type' | 'term' | 'compactedIndex'>;

export class PhaseOne {
  readonly kind = 'candidate';
  readonly #components: MultiPaxosComponents;
  /** The first position that the candidate asks for. All earlier ones are decided. */
  #from = 0;
  readonly #promises = new Map<NodeId, Promised>();

  constructor(components: MultiPaxosComponents) {
    this.#components = components;
  }

  /** Sends or resends a prepare to each member whose promise is incomplete. */
  ask(): void {
    const { others, state } = this.#components;
    // A snapshot may have been installed.
    if (this.#from !== state.decidedIndex) this.#promises.clear();
    this.#from = state.decidedIndex;
    for (const member of others) if (!this.#isComplete(member)) this.#prepare(member);
  }

  #prepare(member: NodeId): void {
    const from = this.#from + (this.#promises.get(member)?.entries.length ?? 0);
    this.#components.outbox.sendAfterPersist(member, { type: 'prepare', term: this.#components.state.term, from });
  }

  onPromise(member: NodeId, message: PhaseOneMessageOf<'promise'>): void {
    const known = this.#promises.get(member);
    if (known !== undefined && !isSameLog(known, message)) this.#promises.delete(member);
    const entries = this.#promises.get(member)?.entries ?? [];
    const next = this.#from + entries.length;
    if (message.compactedIndex > next) {
      this.#components.outbox.emit({ type: 'snapshot-needed', from: member, atLeast: message.compactedIndex });
      return;
    }
    // This is not the part that was requested.
    if (message.from !== next) return;
    // Keeps the first part's description of the log, because the member may have compacted its log since.
    const about = this.#promises.get(member) ?? message;
    this.#promises.set(member, { ...about, entries: [...entries, ...message.entries] });
    if (!this.#isComplete(member)) this.#prepare(member);
  }

  #isComplete(member: NodeId): boolean {
    const promised = this.#promises.get(member);
    return promised !== undefined && this.#from + promised.entries.length >= promised.logLength;
  }

  /**
   * Adopts the accepted entries once a majority has promised, and returns whether it did. Its own promise counts once
   * it is on disk.
   */
  finish(): boolean {
    const { others, state } = this.#components;
    const complete = others.filter((member) => this.#isComplete(member));
    const isPromised = complete.length + 1 >= majorityOf(others.length + 1);
    if (!isPromised || !state.isTermDurable || this.#from !== state.decidedIndex) return false;
    this.#adopt(this.#highest(complete.map((member) => this.#promises.get(member) as Promised)));
    return true;
  }

  /**
   * Picks, at each position, the entry that was accepted in the highest ballot. A log with a different entry there has
   * nothing after it that could be chosen, and drops out. So the result is one member's log.
   */
  #highest(promises: readonly Promised[]): Promised {
    const { accepted, log, logTerms } = this.#components.state;
    const from = this.#from;
    const own = {
      from,
      logLength: log.length,
      logTerms: logTerms.runs,
      accepted,
      entries: log.slice(from, log.length),
    };
    const before = logTerms.before(from);
    let logs = [own, ...promises]
      .map((promised) => ({ promised, terms: new LogTerms(promised.logTerms) }))
      .filter(({ promised, terms }) => promised.logLength >= from && terms.before(from) === before);
    for (let index = from; ; index += 1) {
      const longer = logs.filter(({ promised }) => promised.logLength > index);
      const ballots = longer.map(({ promised }) => acceptedAt(promised.accepted, index));
      const highest = longer[ballots.indexOf(Math.max(...ballots))];
      if (highest === undefined) return logs[0]?.promised ?? own;
      const made = highest.terms.before(index + 1);
      logs = longer.filter(({ terms }) => terms.before(index + 1) === made);
    }
  }

  #adopt({ entries, logLength, logTerms }: { readonly entries: readonly Entry[] } & Promised): void {
    const { state } = this.#components;
    const terms = new LogTerms(logTerms);
    let from = this.#from;
    while (from < logLength) {
      const to = terms.endOfRun(from, logLength);
      state.takeEntries(from, terms.before(to), entries.slice(from - this.#from, to - this.#from));
      from = to;
    }
  }
}

/**
 * Whether two members have the same log. An entry's position and the ballot that created it determine the whole log
 * before it.
 */
function isSameLog(a: Promised, b: Promised): boolean {
  return a.logLength === b.logLength && a.logTerms.at(-1)?.term === b.logTerms.at(-1)?.term;
}
