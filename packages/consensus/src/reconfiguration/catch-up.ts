/**
 * Brings a replica that missed the end of its configuration to a later one. Any replica of a later configuration serves
 * the decided entries up to its own start, or offers a snapshot if it has compacted them.
 *
 * State: the entries received so far. Invariant: they stay out of the log until the last one is here. Until then the
 * replica may still vote in its configuration, where a quorum may depend on its undecided suffix.
 */
import type { NodeId } from '@kvorum/common';
import type { Entry } from '../entry.ts';
import { differs } from '../log.ts';
import type { Outbox } from '../outbox.ts';
import type { ReplicaState } from '../sequence-paxos/replica-state.ts';
import type { ChainMessage, ChainTypes } from './chain-messages.ts';

export class CatchUp {
  readonly #state: ReplicaState;
  readonly #outbox: Outbox<ChainTypes>;
  readonly #partBytesMax: number;
  /** The position of the first received entry. */
  #from = 0;
  #received: Entry[] = [];
  /** Whether a request has been sent in this heartbeat round. */
  #hasAsked = false;
  /** The node that was asked last. */
  #source: NodeId = 0;
  #rounds = 0;

  constructor(state: ReplicaState, outbox: Outbox<ChainTypes>, partBytesMax: number) {
    this.#state = state;
    this.#outbox = outbox;
    this.#partBytesMax = partBytesMax;
  }

  /**
   * `ahead` are the nodes that report a later configuration. They are asked in turn, unless the last reply may still be
   * in flight.
   */
  onHeartbeatRound(ahead: readonly NodeId[], delayed?: ReadonlySet<NodeId>): void {
    if (delayed?.has(this.#source) === true) return;
    this.#rounds += 1;
    this.#hasAsked = false;
    const next = ahead[this.#rounds % ahead.length];
    if (next !== undefined) this.onAhead(next);
  }

  /** Asks a node that is in a later configuration, unless a request was sent in this heartbeat round. */
  onAhead(node: NodeId): void {
    if (this.#hasAsked) return;
    this.#hasAsked = true;
    this.#ask(node);
  }

  #ask(node: NodeId): void {
    this.#source = node;
    this.#outbox.send(node, { type: 'catch-up', from: this.#nextIndex() });
  }

  onRequest(node: NodeId, from: number): void {
    const { log, configuration } = this.#state;
    if (configuration === undefined) return;
    const end = configuration.startIndex;
    if (from >= end || from < log.compactedIndex) {
      const index = Math.max(end, log.compactedIndex);
      return this.#outbox.send(node, { type: 'compacted', configuration: configuration.number, index });
    }
    const entries = log.chunk(from, this.#partBytesMax).slice(0, end - from);
    // A forced configuration exists only once it is on disk.
    this.#outbox.sendAfterPersist(node, {
      type: 'decided',
      from,
      before: log.fingerprint(from),
      entries,
      isLast: from + entries.length === end,
    });
  }

  /** With the last part, returns the entries that follow the decided prefix. They end with a stop-sign. */
  onPart(
    node: NodeId,
    { from, before, entries, isLast }: Extract<ChainMessage, { type: 'decided' }>,
  ): Entry[] | undefined {
    if (from <= this.#state.decidedIndex && differs(before, this.#state.log.fingerprint(from))) {
      this.#outbox.emit({ type: 'other-log', from: node, follows: true });
      return undefined;
    }
    const known = this.#nextIndex() - from;
    if (known < 0 || known >= entries.length) return undefined;
    for (const entry of entries.slice(known)) this.#received.push(entry);
    if (isLast) return this.#received.splice(0);
    this.#ask(node);
    return undefined;
  }

  /** Called when the replica has entered a configuration, by any means. */
  reset(): void {
    this.#source = 0;
    this.#received = [];
  }

  /** Drops the received entries that the log has decided meanwhile, and returns the first position that is missing. */
  #nextIndex(): number {
    const { decidedIndex } = this.#state;
    this.#received.splice(0, decidedIndex - this.#from);
    this.#from = decidedIndex;
    return decidedIndex + this.#received.length;
  }
}
