/**
 * Collects the messages, outcomes and events of a step, from whichever role the replica has. `take` empties it at the
 * end of the step.
 */
import type { NodeId } from '@kvorum/common';
import type { Effects, LogEvent, LogTypes, Outgoing, ProposalOutcome, ReadOutcome } from './replicated-log.ts';

export class Outbox<T extends LogTypes> {
  // Each list is undefined while it is empty, because most steps leave most lists empty.
  #send: Outgoing<T['message']>[] | undefined;
  #sendAfterPersist: Outgoing<T['message']>[] | undefined;
  #proposals: ProposalOutcome[] | undefined;
  #reads: ReadOutcome[] | undefined;
  #events: LogEvent[] | undefined;

  send(to: NodeId, message: T['message']): void {
    this.#send = added(this.#send, { to, message });
  }

  /** Queues a message that is sent once the writes of this step and all earlier ones are on disk. */
  sendAfterPersist(to: NodeId, message: T['message']): void {
    this.#sendAfterPersist = added(this.#sendAfterPersist, { to, message });
  }

  emit(event: LogEvent): void {
    this.#events = added(this.#events, event);
  }

  proposalOutcome(outcome: ProposalOutcome): void {
    this.#proposals = added(this.#proposals, outcome);
  }

  readOutcome(outcome: ReadOutcome): void {
    this.#reads = added(this.#reads, outcome);
  }

  get isEmpty(): boolean {
    return (this.#send ?? this.#sendAfterPersist ?? this.#proposals ?? this.#reads ?? this.#events) === undefined;
  }

  /** The effects of the step, with what it persists. */
  take(persist: Effects<T>['persist']): Effects<T> {
    const effects = {
      persist,
      send: this.#send ?? nothing,
      sendAfterPersist: this.#sendAfterPersist ?? nothing,
      proposals: this.#proposals ?? nothing,
      reads: this.#reads ?? nothing,
      events: this.#events ?? nothing,
    };
    this.#send = this.#sendAfterPersist = this.#proposals = this.#reads = this.#events = undefined;
    return effects;
  }
}

const nothing: readonly never[] = [];

/** Starts a list with a literal, because V8 allocates 17 slots on the first push to an empty array. */
function added<T>(list: T[] | undefined, item: T): T[] {
  if (list === undefined) return [item];
  list.push(item);
  return list;
}
