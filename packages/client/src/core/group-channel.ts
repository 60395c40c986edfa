/**
 * What the client knows about one group: who seems to lead it, and its session there.
 *
 * Invariants: a sequence is given to one command of the session and never again; the floor is the lowest sequence whose
 * command is not settled, so the group never forgets a reply that may still be asked for.
 */
import type { GroupId, NodeId, Problem, Served, Version } from '@kvorum/common';
import type { Stopwatch } from './stopwatch.ts';
import type { OperationResult, Task } from './task.ts';
import type { Window } from './window.ts';

export type SessionState =
  | { readonly type: 'none' }
  | { readonly type: 'opening' }
  /** `idle` runs from the request that opened the session, or from the latest command that was given a sequence in it. */
  | { readonly type: 'open'; readonly id: number; readonly idle: Stopwatch };

export class GroupChannel {
  readonly group: GroupId;
  /** Who led the group when it was last heard of; 0 for not known. */
  leader: NodeId = 0;
  /** The member that reads are asked of which need no leader; 0 for none yet. */
  reader: NodeId = 0;
  /** Until then it stays, if it answers. */
  readerEndsMs = 0;
  /** The latest revision that this client has written or read: what a read in its session must see. */
  seen: Version;
  session: SessionState = { type: 'none' };
  /** Calls back commands that wait for the session to open, or to be refused. */
  readonly waiting = new Set<(refusal?: Problem) => void>();
  /** Turns among the members while the leader is not known. */
  rotation: number;
  /** The commands in flight. */
  readonly window: Window<Task>;
  /** Reads and renewals have their own window, because writes may wait long for a transaction. */
  readonly readWindow: Window<Task>;
  /** What a block of several commands may take of that. */
  readonly blockBytesMax: number;
  #lastSequence = 0;
  /** The lowest sequence whose command is not settled. */
  #floor = 1;
  /** Those above it whose commands are. */
  readonly #settled = new Set<number>();

  constructor(group: GroupId, rotation: number, seen: Version, newWindow: () => Window<Task>, blockBytesMax: number) {
    this.group = group;
    this.seen = seen;
    this.rotation = rotation;
    this.window = newWindow();
    this.readWindow = newWindow();
    this.blockBytesMax = blockBytesMax;
  }

  get floor(): number {
    return this.#floor;
  }

  /** Whether no command of the session is in flight. */
  get isSettled(): boolean {
    return this.#floor > this.#lastSequence;
  }

  /** That node does not answer for the group; `successor` leads it now, 0 for not known. */
  lost(node: NodeId, successor: NodeId = 0): void {
    if (this.leader === node) this.leader = successor;
    if (this.reader === node) this.reader = 0;
  }

  /** Notes what a reply shows of the group's order. */
  noteSeen(reply: OperationResult): void {
    // Where there is no order of all commands, no member is behind another one.
    if (reply.served.revision === 0) return;
    this.noteRevision(writtenVersionIn(reply) || revisionSeenBy(reply.served, foundVersionIn(reply)));
  }

  /** All up to there was seen. */
  noteRevision(revision: Version): void {
    this.seen = Math.max(this.seen, revision);
  }

  nextSequence(): number {
    this.#lastSequence += 1;
    return this.#lastSequence;
  }

  /** The command was answered or given up: it will not be sent again. */
  settle(session: number, sequence: number): void {
    if (this.session.type !== 'open' || this.session.id !== session) return;
    // Most come in their order, and need no place in a table.
    if (sequence === this.#floor) this.#floor += 1;
    else this.#settled.add(sequence);
    while (this.#settled.size > 0 && this.#settled.delete(this.#floor)) this.#floor += 1;
  }

  sessionOpened(id: number, idle: Stopwatch): void {
    this.session = { type: 'open', id, idle };
    this.#wake();
  }

  /** No session: the next command opens one. */
  sessionLost(): void {
    this.session = { type: 'none' };
    this.#settled.clear();
    this.#floor = this.#lastSequence + 1;
    this.#wake();
  }

  /** The client may not write. */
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
 * The revision that a client has seen once it has read a key of this version; 0 for an absent key, which may have been deleted just now.
 *
 * The version is not enough: a transaction across groups may have written the key, and is decided at a higher revision. Its finish in this
 * group is higher still, so the revision before the served one covers the decision. The served one would make sequential reads advance two
 * groups past each other forever.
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

/** 0 if the reply does not tell. A key's TTL changes without its version. */
function foundVersionIn(reply: OperationResult): Version {
  return reply.type === 'value' ? (reply.found?.version ?? 0) : 0;
}
