/**
 * Commands on their way into the log: taken in this step, proposed as few entries, then waiting until these are decided.
 *
 * State: what was taken and not proposed, what was proposed in this step, and by log position what waits. Invariant: a ticket
 * that was taken is handed out again once, as refused, decided or given up.
 */
import type { Arena, Histogram, Limits, Metrics, Version } from '@kvorum/common';
import { NumberMap } from '@kvorum/common';
import type { Elapsed, LoggedCommand, Stamp } from '../state/batch.ts';
import { encodeBatch, loggedBytes, loggedCount } from '../state/batch.ts';
import type { ExpiryPacer } from './expiry-pacer.ts';

/** An entry to be ordered. */
export interface Proposal {
  readonly ticket: number;
  readonly payload: Uint8Array;
}

interface QueuedCommand {
  readonly ticket: number;
  readonly command: LoggedCommand;
}

interface Proposed {
  readonly proposedMs: number;
  readonly payload: Uint8Array;
  readonly commands: number;
  /** Of its requests, in their order. */
  readonly tickets: readonly number[];
  /** In the log; undefined until it is ordered. */
  index: number | undefined;
}

const none: readonly never[] = [];
export const noTime: Elapsed = { elapsedMs: 0, outageMs: 0 };

export class Proposals {
  readonly #limits: Limits;
  readonly #arena: Arena;
  readonly #pacer: ExpiryPacer;
  readonly #replication: Histogram;
  #queue: QueuedCommand[] = [];
  #queueBytes = 0;
  #queueCommands = 0;
  /** Of this step, by the proposal's own ticket. */
  readonly #proposed = new NumberMap<Proposed>();
  #lastProposal = 0;
  /** Proposed and not decided, in log order. */
  #pending: Proposed[] = [];
  #pendingBytes = 0;
  #pendingCommands = 0;

  /** `arena`: where the group's entries are. */
  constructor(limits: Limits, metrics: Metrics, arena: Arena, pacer: ExpiryPacer) {
    this.#pacer = pacer;
    this.#arena = arena;
    this.#limits = limits;
    this.#replication = metrics.histogram('stage_duration_seconds', { stage: 'replicate' });
  }

  /** Of what is proposed and not decided. */
  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  /** Whether a request waits for a proposed entry. Nobody waits for a tick. */
  get isAwaited(): boolean {
    return this.#pendingCommands > 0;
  }

  /** Returns false when the group has its limit of commands, which the last request may go beyond. */
  take(ticket: number, command: LoggedCommand): boolean {
    const bytes = loggedBytes(command);
    const { pendingBytesPerGroupMax, pendingCommandsPerGroupMax } = this.#limits;
    if (this.#pendingBytes + this.#queueBytes + bytes > pendingBytesPerGroupMax) return false;
    if (this.#pendingCommands + this.#queueCommands >= pendingCommandsPerGroupMax) return false;
    this.#queue.push({ ticket, command });
    this.#queueBytes += bytes;
    this.#queueCommands += loggedCount(command);
    return true;
  }

  /** Whether something was taken and not proposed. */
  get hasQueued(): boolean {
    return this.#queue.length > 0;
  }

  /** Encodes the queued commands as few entries, for a group that has reached this revision. */
  propose(passed: Elapsed, nowMs: number, revision: Version, stamp?: Stamp): readonly Proposal[] {
    if (this.#queue.length === 0) return none;
    const proposals: Proposal[] = [];
    // All that passed belongs to the first of them.
    let elapsed = passed;
    for (let next = 0; next < this.#queue.length;) {
      const logged: LoggedCommand[] = [];
      let bytes = 0;
      const tickets: number[] = [];
      let commands = 0;
      for (; next < this.#queue.length && commands < this.#limits.entryCommandsMax; next += 1) {
        const { command, ticket } = this.#queue[next] as QueuedCommand;
        bytes += loggedBytes(command);
        if (tickets.length > 0 && bytes > this.#limits.entryBytesMax) break;
        logged.push(command);
        tickets.push(ticket);
        commands += loggedCount(command);
      }
      const { elapsedMs, outageMs } = elapsed;
      const { tombstoneBytesMax, expiredKeysMax } = this.#pacer.limitsOf(elapsed, logged, proposals.length, nowMs);
      const batch = { elapsedMs, outageMs, commands: logged, tombstoneBytesMax, expiredKeysMax, stamp };
      const payload = encodeBatch(batch, revision, this.#arena);
      this.#lastProposal += 1;
      this.#proposed.set(this.#lastProposal, { proposedMs: nowMs, payload, commands, tickets, index: undefined });
      elapsed = noTime;
      proposals.push({ ticket: this.#lastProposal, payload });
    }
    this.#queue = [];
    this.#queueBytes = 0;
    this.#queueCommands = 0;
    return proposals;
  }

  /** An entry without commands, which only advances log time. */
  tick(passed: Elapsed, nowMs: number, stamp?: Stamp): Proposal {
    const limits = this.#pacer.limitsOf(passed, none, 0, nowMs);
    const payload = encodeBatch({ ...passed, commands: none, ...limits, stamp }, 0, this.#arena);
    this.#lastProposal += 1;
    this.#proposed.set(this.#lastProposal, {
      proposedMs: nowMs,
      payload,
      commands: 0,
      tickets: none,
      index: undefined,
    });
    return { ticket: this.#lastProposal, payload };
  }

  /** The proposal has this position in the log. */
  ordered(proposal: number, index: number): void {
    const proposed = this.#takeProposed(proposal);
    proposed.index = index;
    this.#pending.push(proposed);
    this.#pendingBytes += proposed.payload.length;
    this.#pendingCommands += proposed.commands;
  }

  /** The proposal was not taken: returns the tickets of its commands. */
  refused(proposal: number): readonly number[] {
    return this.#takeProposed(proposal).tickets;
  }

  /**
   * The entry at this position is decided: returns the tickets of its commands, none if it was not proposed here. Another leader's may
   * stand where one of this replica stood; that one is still in the log only if it is the very same.
   */
  decided(index: number, payload: Uint8Array, nowMs: number): readonly number[] {
    const [first] = this.#pending;
    if (first?.index !== index || first.payload !== payload) return none;
    const { proposedMs, commands, tickets } = first;
    this.#pending.shift();
    this.#replication.observe((nowMs - proposedMs) / 1000);
    this.#pendingBytes -= payload.length;
    this.#pendingCommands -= commands;
    return tickets;
  }

  /** Nobody waits any longer for what is not decided: returns the tickets of all of it. */
  giveUp(): readonly number[] {
    if (this.#pending.length === 0) return none;
    const tickets = this.#pending.flatMap((entry) => entry.tickets);
    this.#pending = [];
    this.#pendingBytes = 0;
    this.#pendingCommands = 0;
    return tickets;
  }

  #takeProposed(proposal: number): Proposed {
    const proposed = this.#proposed.get(proposal);
    if (proposed === undefined) throw new Error(`got an outcome for proposal ${proposal}, which is not from this step`);
    this.#proposed.delete(proposal);
    return proposed;
  }
}
