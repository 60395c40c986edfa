/**
 * The client's state for one group: its presumed leader, and the client's session there.
 *
 * Invariants: a sequence number is used for only one command of a session; the floor is the lowest sequence number
 * whose command is not settled, so the group never discards a reply that a retry may still need.
 */
import type { GroupId, NodeId, Problem, Served, Version } from '@kvorum/common';
import { checkInvariant } from '@kvorum/common/internal';
import type { Stopwatch } from './stopwatch.ts';
import type { OperationResult, Task } from './task.ts';
import type { Window } from './window.ts';

export type SessionState =
  | { readonly type: 'none' }
  | { readonly type: 'opening' }
  /**
   * `idle` runs from the request that opened the session, or from the latest command that was given a sequence in it.
   */
  | { readonly type: 'open'; readonly id: number; readonly idle: Stopwatch };

export class GroupChannel {
  readonly group: GroupId;
  /** The group's last known leader; 0 if unknown. */
  leader: NodeId = 0;
  /** The member that serves the reads that need no leader; 0 if none has been chosen. */
  reader: NodeId = 0;
  /** The time until which `reader` is kept, as long as it answers. */
  readerEndsMs = 0;
  /** The latest revision that this client has written or read in the group. A read in its session must observe it. */
  seen: Version;
  session: SessionState = { type: 'none' };
  /** The callbacks of the commands that wait for the session to open or to be refused. */
  readonly waiting = new Set<(refusal?: Problem) => void>();
  /** Selects the member to ask while the leader is unknown. Each retry advances it. */
  rotation: number;
  /** The commands in flight. */
  readonly window: Window<Task>;
  /** The reads and renewals in flight. They have their own window, because writes may wait long for a transaction. */
  readonly readWindow: Window<Task>;
  /** The most bytes of a window that a block of several calls may take. */
  blockBytesMax: number;
  #lastSequence = 0;
  /** The lowest sequence whose command is not settled. */
  #floor = 1;
  /** The settled sequence numbers above the floor. */
  readonly #settled = new Set<number>();

  constructor(group: GroupId, rotation: number, seen: Version, newWindow: () => Window<Task>, blockBytesMax: number) {
    this.group = group;
    this.seen = seen;
    this.rotation = rotation;
    this.window = newWindow();
    this.readWindow = newWindow();
    this.blockBytesMax = blockBytesMax;
  }

  /** Lowers the limits of both windows, and with them that of a block. */
  shrinkWindows(bytesMax: number): void {
    this.window.bytesMax = bytesMax;
    this.readWindow.bytesMax = bytesMax;
    this.blockBytesMax = Math.min(this.blockBytesMax, bytesMax / 2);
  }

  get floor(): number {
    return this.#floor;
  }

  /** Whether no command of the session is in flight. */
  get isSettled(): boolean {
    return this.#floor > this.#lastSequence;
  }

  /** Records that `node` has failed to serve the group. `successor` is the new leader, or 0 if unknown. */
  lost(node: NodeId, successor: NodeId = 0): void {
    if (this.leader === node) this.leader = successor;
    if (this.reader === node) this.reader = 0;
  }

  /** Records the revision that a reply has shown to the client. */
  noteSeen(reply: OperationResult): void {
    // A protocol without a total order has no revisions, so no member can lag behind a session.
    if (reply.served.revision === 0) return;
    this.noteRevision(writtenVersionIn(reply) || revisionSeenBy(reply.served, foundVersionIn(reply)));
  }

  /** Records that the client has seen the group up to this revision. */
  noteRevision(revision: Version): void {
    this.seen = Math.max(this.seen, revision);
  }

  nextSequence(): number {
    this.#lastSequence += 1;
    return this.#lastSequence;
  }

  /** Records that a command was answered or abandoned, and will not be sent again. */
  settle(session: number, sequence: number): void {
    if (this.session.type !== 'open' || this.session.id !== session) return;
    checkInvariant(sequence >= this.#floor, 'the floor passes no unsettled command');
    // Most commands settle in order, and so never enter the set.
    if (sequence === this.#floor) this.#floor += 1;
    else this.#settled.add(sequence);
    while (this.#settled.size > 0 && this.#settled.delete(this.#floor)) this.#floor += 1;
  }

  sessionOpened(id: number, idle: Stopwatch): void {
    this.session = { type: 'open', id, idle };
    this.#wake();
  }

  /** Forgets the session. The next command opens a new one. */
  sessionLost(): void {
    this.session = { type: 'none' };
    this.#settled.clear();
    this.#floor = this.#lastSequence + 1;
    this.#wake();
  }

  /** Fails the waiting commands, because the client may not write. */
  sessionRefused(refusal: Problem): void {
    this.session = { type: 'none' };
    this.#wake(refusal);
  }

  #wake(refusal?: Problem): void {
    const waiting = [...this.waiting];
    this.waiting.clear();
    for (const callback of waiting) callback(refusal);
  }
}

/**
 * The revision that a client has seen once it has read a key of this version. `version` is 0 for an absent key, which
 * may have been deleted just now, so the served revision counts.
 *
 * The version alone is not enough: a transaction across groups may have written the key, and is decided at a higher
 * revision. Its finish in this group is higher still, so the revision before the served one covers the decision. Using
 * the served one would make sequential reads advance two groups past each other forever.
 *
 * @internal
 */
export function revisionSeenBy({ revision }: Served, version: Version): Version {
  return version === 0 ? revision : Math.max(version, revision - 1);
}

/** The version that a command has written; 0 if it has written none. */
function writtenVersionIn(reply: OperationResult): Version {
  return reply.type === 'result' && reply.result.type !== 'mismatch' ? (reply.result.version ?? 0) : 0;
}

/**
 * The version that a get has found; 0 for any other reply. A TTL query counts as 0, because a key's TTL can change
 * without its version.
 */
function foundVersionIn(reply: OperationResult): Version {
  return reply.type === 'value' ? (reply.found?.version ?? 0) : 0;
}
