/**
 * Follows operations through the messages between a group's members.
 *
 * 1. A log entry names its writes. Each follower's first acknowledgement that covers the entry belongs to them, and so
 *    does the first decision of it, unless later entries have carried that decision.
 * 2. A leader confirms a read in the first round that it begins after the read has arrived.
 * 3. A member of ABD begins the operations on a key in the order of their arrival.
 * 4. A proposer of a Paxos register serves one batch at a time, and answers all of its requests together.
 * 5. A tag identifies a write.
 * 6. A read of total-order broadcast waits for all clocks, which the messages of other operations carry too.
 * 7. An answer repeats the number of its question.
 */
import { addTo } from '../checkers/add-to.ts';
import type { LogClue, RegisterClue, TaggedWrite } from './clues.ts';
import type { Sent, Traced, Visit, Visits } from './visits.ts';
import { attribute, hasArrived, operationsOf } from './visits.ts';

type ClueOf<Type> = Extract<LogClue | RegisterClue, { type: Type }>;

/** Operations that wait for a message whose index, tag or clock reaches `least`. */
interface Expectation {
  readonly least: number;
  readonly operations: readonly Traced[];
  /** The earliest arrival of such a message so far. */
  metUs: number;
}

/** `take` must be called in the order in which the messages were sent. */
export class ReplicationTracer {
  readonly #visits: Visits;
  /** The operations of each round, question, change and tag. */
  readonly #named = new Map<string, readonly Traced[]>();
  /** By kind and link. */
  readonly #expected = new Map<string, Expectation[]>();
  readonly #everExpected = new Set<string>();
  /** The writes of ABD that have begun, by node and command. A retry joins its first attempt. */
  readonly #begun = new Set<string>();

  constructor(visits: Visits) {
    this.#visits = visits;
  }

  take(sent: Sent, clue: LogClue | RegisterClue): void {
    const { from, to } = sent;
    const scope = 'term' in clue ? `${clue.group} ${clue.term}` : String(clue.group);
    switch (clue.type) {
      case 'entries':
        return this.#onEntries(sent, clue, scope);
      case 'acknowledgement':
      case 'decision':
        return attribute(sent, this.#meet(`${clue.type} ${scope} ${from} ${to}`, sent, clue.index));
      case 'read-check':
        return this.#name(sent, `round ${scope} ${from} ${clue.round}`, () => this.#readsOfRound(sent, clue.group));
      case 'read-checked':
        return attribute(sent, this.#named.get(`round ${scope} ${to} ${clue.round}`));
      case 'abd-question':
        return this.#name(sent, `question ${scope} ${from} ${clue.number}`, () => this.#nextOfKey(sent, clue));
      case 'paxos-question':
        return this.#onPaxosQuestion(sent, clue);
      case 'answer':
        return attribute(sent, this.#named.get(`question ${scope} ${to} ${clue.number}`));
      case 'vote':
        return attribute(sent, this.#named.get(`change ${scope} ${clue.change}`));
      case 'store':
        return attribute(sent, this.#ofTag(sent, clue.group, clue.write));
      case 'broadcast':
        return this.#onBroadcast(sent, clue);
    }
  }

  /** Rule 1. */
  #onEntries(sent: Sent, { from: first, entries, decidedIndex }: ClueOf<'entries'>, scope: string): void {
    const { from, to, sentUs } = sent;
    const decisions = `decision ${scope} ${from} ${to}`;
    for (const [offset, writes] of entries.entries()) {
      const operations = writes.flatMap((write) => this.#visits.ofWrite(write, sentUs));
      attribute(sent, operations);
      if (decidedIndex < 0) continue;
      this.#expect(`acknowledgement ${scope} ${to} ${from}`, sent, first + offset + 1, operations);
      this.#expect(decisions, sent, first + offset + 1, operations);
    }
    this.#meet(decisions, sent, decidedIndex);
  }

  /** Rule 2. */
  #readsOfRound(sent: Sent, group: number): Traced[] {
    const needsRound = ({ kind, isTaken }: Visit): boolean => !isTaken && kind !== 'write' && kind !== 'weak-read';
    return this.#take(this.#visits.waiting(sent, group).filter(needsRound));
  }

  /** Rule 3. */
  #nextOfKey(sent: Sent, { group, key }: ClueOf<'abd-question'>): Traced[] {
    const nameOf = ({ asked }: Visit): string => `${sent.from} ${asked[0]?.command}`;
    const next = this.#waitingFor(sent, group, key).find((visit) => !visit.isTaken && !this.#begun.has(nameOf(visit)));
    if (next === undefined) return [];
    if (next.asked[0]?.command !== undefined) this.#begun.add(nameOf(next));
    return this.#take([next]);
  }

  #onPaxosQuestion(sent: Sent, clue: ClueOf<'paxos-question'>): void {
    const { group, number, change } = clue;
    const question = `question ${group} ${sent.from} ${number}`;
    this.#name(sent, question, () => this.#batchOf(sent, clue));
    if (change === 0) return;
    // Another proposer may complete a change, so a change belongs to the writes that proposed it first.
    const writes = (): Traced[] => (this.#named.get(question) ?? []).filter(({ isRead }) => !isRead);
    this.#name(sent, `change ${group} ${change}`, writes);
  }

  /** Rule 4. The oldest request is always in the batch, and its reply shows which others are. */
  #batchOf(sent: Sent, { group, key }: ClueOf<'paxos-question'>): Traced[] {
    const waiting = this.#waitingFor(sent, group, key);
    const [oldest] = waiting;
    if (oldest?.isServed === true) return operationsOf(waiting.filter(({ toUs }) => toUs === oldest.toUs));
    const operations = operationsOf(waiting);
    if (new Set(operations).size > 1) for (const operation of operations) operation.doubt ??= 'shared';
    return operations;
  }

  #onBroadcast(sent: Sent, { group, writes, clock, stored, asks }: ClueOf<'broadcast'>): void {
    const { from, to } = sent;
    for (const write of writes) {
      const operations = this.#ofTag(sent, group, write);
      attribute(sent, operations);
      this.#expect(`stored ${group} ${to} ${from}`, sent, write.tag, operations);
    }
    if (asks) {
      // Rule 6.
      const reads = operationsOf(this.#visits.waiting(sent, group)).filter(({ isRead }) => isRead);
      for (const read of reads) read.doubt ??= 'shared';
      attribute(sent, reads);
      this.#expect(`clock ${group} ${to} ${from}`, sent, clock, reads);
    }
    attribute(sent, this.#meet(`stored ${group} ${from} ${to}`, sent, stored));
    attribute(sent, this.#meet(`clock ${group} ${from} ${to}`, sent, clock));
  }

  /** Rule 5. The member that serves a write is the first to send its tag. */
  #ofTag(sent: Sent, group: number, { tag, content }: TaggedWrite): readonly Traced[] {
    return this.#operationsNamed(`tag ${group} ${tag}`, () => {
      const isIt = ({ isTaken, asked }: Visit): boolean => !isTaken && asked[0]?.content === content;
      return this.#take(this.#visits.until(sent, group).filter(isIt).slice(0, 1));
    });
  }

  #waitingFor(sent: Sent, group: number, key: string): Visit[] {
    return this.#visits.waiting(sent, group).filter(({ asked }) => asked[0]?.key === key);
  }

  #take(visits: readonly Visit[]): Traced[] {
    for (const visit of visits) visit.isTaken = true;
    return operationsOf(visits);
  }

  /** Attributes the message to the operations of that name. */
  #name(sent: Sent, name: string, find: () => readonly Traced[]): void {
    attribute(sent, this.#operationsNamed(name, find));
  }

  /** Calls `find` only for the first message that uses the name. */
  #operationsNamed(name: string, find: () => readonly Traced[]): readonly Traced[] {
    const operations = this.#named.get(name) ?? find();
    this.#named.set(name, operations);
    return operations;
  }

  /** Makes the operations wait for an answer on `link`, if `sent` is the first message to arrive that calls for it. */
  #expect(link: string, sent: Sent, least: number, operations: readonly Traced[]): void {
    const name = `${link} ${least}`;
    if (operations.length === 0 || !hasArrived(sent) || this.#everExpected.has(name)) return;
    this.#everExpected.add(name);
    addTo(this.#expected, link, { least, operations, metUs: Infinity });
  }

  /** The operations that have waited for this message. If it is lost or overtaken, a later one serves them too. */
  #meet(link: string, sent: Sent, reached: number): Traced[] {
    const open = (this.#expected.get(link) ?? []).filter(({ metUs }) => metUs >= sent.sentUs);
    this.#expected.set(link, open);
    const arrivedUs = hasArrived(sent) ? sent.arrivedUs : Infinity;
    const met = open.filter(({ least, metUs }) => least <= reached && arrivedUs <= metUs);
    for (const expectation of met) expectation.metUs = arrivedUs;
    return met.flatMap(({ operations }) => operations);
  }
}
