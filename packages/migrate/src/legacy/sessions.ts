/**
 * The session table of release ffc11a1, which decides whether a logged command is executed. The rules and limits are
 * frozen: any deviation would repeat a retried write, execute a refused one or drop an acknowledged one.
 */
import type { Execute, StoredSession } from './records.ts';

const SESSIONS_MAX = 10_000;
const IDLE_MS_MAX = 10 * 60 * 1000;
const WINDOW = 16_384;
const REPLY_OVERHEAD_BYTES = 32;
const SESSION_REPLY_BYTES_MAX = 1024 * 1024;
const GROUP_REPLY_BYTES_MAX = 32 * 1024 * 1024;

interface Session {
  readonly id: number;
  usedMs: number;
  lowestPendingSequence: number;
  /** The size of each cached reply, by sequence number. */
  readonly replies: Map<number, number>;
  replyBytes: number;
}

export class Sessions {
  /** Least recently used first. */
  readonly #byId = new Map<number, Session>();
  #replyBytes = 0;

  constructor(stored: readonly StoredSession[]) {
    for (const { id, usedMs, lowestPendingSequence, replies } of stored.toSorted(
      (a, b) => a.usedRevision - b.usedRevision,
    )) {
      const session = this.#add(id, usedMs, lowestPendingSequence);
      for (const { sequence, valueBytes } of replies) this.#cacheReply(session, sequence, valueBytes);
    }
  }

  open(id: number, timeMs: number): void {
    this.#add(id, timeMs, 0);
    this.#evict();
  }

  /**
   * Calls `execute` unless the request is a duplicate or is refused. `execute` returns the size of its reply's value.
   */
  executeOnce(request: Execute, timeMs: number, execute: () => number): void {
    const session = this.#byId.get(request.session);
    if (session === undefined) return;
    session.usedMs = timeMs;
    this.#byId.delete(session.id);
    this.#byId.set(session.id, session);
    this.#releaseReplies(session, request.lowestPendingSequence);
    const ahead = request.sequence - session.lowestPendingSequence;
    const isDuplicate = ahead < 0 || session.replies.has(request.sequence);
    const isBusy = ahead >= WINDOW || (ahead > 0 && session.replyBytes >= SESSION_REPLY_BYTES_MAX);
    if (isDuplicate || isBusy) return;
    this.#cacheReply(session, request.sequence, execute());
    this.#evict();
  }

  expire(timeMs: number): void {
    this.#dropOldestWhile(({ usedMs }) => usedMs + IDLE_MS_MAX < timeMs);
  }

  #evict(): void {
    this.#dropOldestWhile(() => this.#byId.size > SESSIONS_MAX || this.#replyBytes > GROUP_REPLY_BYTES_MAX);
  }

  #dropOldestWhile(condition: (oldest: Session) => boolean): void {
    for (const session of this.#byId.values()) {
      if (!condition(session)) return;
      this.#byId.delete(session.id);
      this.#replyBytes -= session.replyBytes;
    }
  }

  #add(id: number, usedMs: number, lowestPendingSequence: number): Session {
    const session: Session = { id, usedMs, lowestPendingSequence, replies: new Map(), replyBytes: 0 };
    this.#byId.set(id, session);
    return session;
  }

  #cacheReply(session: Session, sequence: number, valueBytes: number): void {
    const bytes = REPLY_OVERHEAD_BYTES + valueBytes;
    session.replies.set(sequence, bytes);
    this.#account(session, bytes);
  }

  #releaseReplies(session: Session, below: number): void {
    if (below <= session.lowestPendingSequence) return;
    session.lowestPendingSequence = below;
    for (const [sequence, bytes] of session.replies) {
      if (sequence >= below) continue;
      session.replies.delete(sequence);
      this.#account(session, -bytes);
    }
  }

  #account(session: Session, bytes: number): void {
    session.replyBytes += bytes;
    this.#replyBytes += bytes;
  }
}
