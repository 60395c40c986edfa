/**
 * Tracks a replica's writes from submission to decision: they are queued, batched into as few entries as possible, and
 * then wait until those entries are decided.
 *
 * State: the queued commands, the entries proposed in this step, and the undecided entries in log order. Invariant:
 * each accepted ticket is returned exactly once, by `refused`, `decided`, `takeFirstTicket` or `giveUp`.
 */
import type { Arena, Histogram, Limits, Metrics, Version } from '@kvorum/common';
import { CommandCursor, NumberMap } from '@kvorum/common';
import type { Elapsed, LoggedCommand, EntryHeader } from '../state/batch.ts';
import { encodeBatch, loggedBytes, loggedCount, noTime } from '../state/batch.ts';
import type { CutCommand } from '../state/splits/cut-command.ts';
import { isBareRenewal } from '../state/leases/renewal-forecast.ts';
import type { GroupLimits } from '../support/group-limits.ts';
import type { ExpiryPacer } from './ticks/expiry-pacer.ts';

/** An entry to append to the log. */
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
  /** The tickets of the entry's requests, in request order. */
  tickets: readonly number[];
  /** The entry's log position; undefined until the log has appended it. */
  index: number | undefined;
}

/** The ticket of a request whose reply nobody awaits. */
export const NO_TICKET = -1;

const none: readonly never[] = [];

/** A replica applies an entry within one turn, so each batch of a prefix delete begins an entry. */
function isRangeDelete(request: LoggedCommand): boolean {
  if (request.type !== 'execute' || request.commands.length !== 1) return false;
  const cursor = new CommandCursor(request.commands);
  return cursor.next() && cursor.type === 'delete-range';
}

export class Proposals {
  readonly #limits: Limits;
  readonly #groupLimits: GroupLimits;
  readonly #arena: Arena;
  readonly #pacer: ExpiryPacer;
  readonly #replication: Histogram;
  #queue: QueuedCommand[] = [];
  #queueBytes = 0;
  #queueCommands = 0;
  /** The entries proposed in this step, by proposal ticket. */
  readonly #proposed = new NumberMap<Proposed>();
  #lastProposal = 0;
  /** The undecided entries, in log order. */
  #pending: Proposed[] = [];
  #pendingBytes = 0;
  #pendingCommands = 0;

  /** `arena` holds the payloads of the group's entries. */
  constructor(limits: Limits, groupLimits: GroupLimits, metrics: Metrics, arena: Arena, pacer: ExpiryPacer) {
    this.#pacer = pacer;
    this.#arena = arena;
    this.#limits = limits;
    this.#groupLimits = groupLimits;
    this.#replication = metrics.histogram('stage_duration_seconds', { stage: 'replicate' });
  }

  /** The size of the undecided entries. */
  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  /** Whether a request waits for a proposed entry. Nobody waits for a tick. */
  get isAwaited(): boolean {
    return this.#pendingCommands > 0;
  }

  /**
   * Queues a request. Returns false if the group is at its limit of pending bytes or commands. The last request may
   * exceed the latter.
   */
  take(ticket: number, command: LoggedCommand): boolean {
    const bytes = loggedBytes(command);
    const { pendingBytesMax, pendingCommandsMax } = this.#groupLimits;
    if (this.#pendingBytes + this.#queueBytes + bytes > pendingBytesMax) return false;
    if (this.#pendingCommands + this.#queueCommands >= pendingCommandsMax) return false;
    this.#queue.push({ ticket, command });
    this.#queueBytes += bytes;
    this.#queueCommands += loggedCount(command);
    return true;
  }

  /** Whether any request waits to be proposed. */
  get hasQueued(): boolean {
    return this.#queue.length > 0;
  }

  /** Encodes the queued commands in as few entries as possible. `revision` is the group's applied revision. */
  propose(passed: Elapsed, nowMs: number, revision: Version, firstHeader?: EntryHeader): readonly Proposal[] {
    if (this.#queue.length === 0) return none;
    const proposals: Proposal[] = [];
    // The first entry carries all the elapsed time, and with it the credit.
    let elapsed = passed;
    let header = firstHeader;
    for (let next = 0; next < this.#queue.length;) {
      const logged: LoggedCommand[] = [];
      let bytes = 0;
      const tickets: number[] = [];
      let commands = 0;
      for (; next < this.#queue.length && commands < this.#limits.entryCommandsMax; next += 1) {
        const { command, ticket } = this.#queue[next] as QueuedCommand;
        bytes += loggedBytes(command);
        if (tickets.length > 0 && bytes > this.#limits.entryBytesMax) break;
        if (tickets.length > 0 && (isBareRenewal(command) || isRangeDelete(command))) break;
        logged.push(command);
        tickets.push(ticket);
        commands += loggedCount(command);
      }
      const { elapsedMs, outageMs } = elapsed;
      const { tombstoneBytesMax, expiredKeysMax } = this.#pacer.limitsOf(elapsed, logged, proposals.length, nowMs);
      const batch = { elapsedMs, outageMs, commands: logged, tombstoneBytesMax, expiredKeysMax, header };
      const payload = encodeBatch(batch, revision, this.#arena);
      this.#lastProposal += 1;
      this.#proposed.set(this.#lastProposal, { proposedMs: nowMs, payload, commands, tickets, index: undefined });
      elapsed = noTime;
      if (header?.creditMs) header = { ...header, creditMs: 0 };
      proposals.push({ ticket: this.#lastProposal, payload });
    }
    this.#queue = [];
    this.#queueBytes = 0;
    this.#queueCommands = 0;
    return proposals;
  }

  /** An entry that no request waits for. Without a cut, it only advances log time. */
  tick(passed: Elapsed, nowMs: number, header?: EntryHeader, cut?: CutCommand): Proposal {
    const commands = cut === undefined ? none : [cut];
    const limits = this.#pacer.limitsOf(passed, none, 0, nowMs);
    const payload = encodeBatch({ ...passed, commands, ...limits, header }, 0, this.#arena);
    this.#lastProposal += 1;
    this.#proposed.set(this.#lastProposal, {
      proposedMs: nowMs,
      payload,
      commands: commands.length,
      tickets: none,
      index: undefined,
    });
    return { ticket: this.#lastProposal, payload };
  }

  /** Records the log position at which the proposal was appended. */
  ordered(proposal: number, index: number): void {
    const proposed = this.#takeProposed(proposal);
    proposed.index = index;
    this.#pending.push(proposed);
    this.#pendingBytes += proposed.payload.length;
    this.#pendingCommands += proposed.commands;
  }

  /** Drops a proposal that the log has refused, and returns the tickets of its requests. */
  refused(proposal: number): readonly number[] {
    return this.#takeProposed(proposal).tickets;
  }

  /**
   * Returns the tickets of the entry that was decided at `index`; none if this replica did not propose it. Another
   * leader may have overwritten this replica's entry at that position, so the payload must be the same object.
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

  /** Returns the ticket of an undecided entry's first request, to answer it early. `NO_TICKET` takes its place. */
  takeFirstTicket(payload: Uint8Array): number {
    const proposed = this.#pending.find((each) => each.payload === payload);
    if (proposed === undefined) return NO_TICKET;
    const [first = NO_TICKET, ...others] = proposed.tickets;
    proposed.tickets = [NO_TICKET, ...others];
    return first;
  }

  /** Stops tracking the undecided entries, and returns all their tickets. */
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
