/**
 * Client sessions. They are part of the replicated state, so a retried command is executed once, whichever leader gets
 * it and whatever has crashed (Ongaro, "Consensus: Bridging Theory and Practice", 2014, section 6.3).
 *
 * Invariants: replicas that have applied the same commands hold the same sessions in the same order of use; a reply is
 * kept until the client acknowledges it; a dropped session never returns, because its id is the revision that opened
 * it; a session is invisible to every principal but its owner; a lower share of a limit evicts no session, but
 * only stops growth.
 */
import type { CommandResult, Counter, Limits, Metrics, Problem, Settings, Timings } from '@kvorum/common';
import { hasRule } from '@kvorum/common/internal';
import { mark } from '../support/marks.ts';
import type { Flush } from '../storage/record-span.ts';
import type { StateRecord } from '../storage/storage-ports.ts';
import type { EntryHeader } from './batch.ts';
import { shareIn } from './batch.ts';
import { isErased } from './erased-reply.ts';
import type { Invariants } from './invariants.ts';
import { KeptReplies } from './kept-replies.ts';
import type { StoredSession } from './session-records.ts';
import { encodeSession, sessionTombstone, storedSessions } from './session-records.ts';
import type { GroupStorage } from './side-records.ts';
import { flushOf } from './side-records.ts';
import type { ApplyContext, LogTime, Table } from './state-machine.ts';
import { ENTRY_WORK_BYTES_MAX, tooMuchWork } from './state-machine.ts';

interface Session extends StoredSession {
  /**
   * The number of its last use, which gives the order of eviction. It is not stored: the revisions have the same order.
   */
  use: number;
  /** Whether it is among the changes since the last flush. */
  isChanged: boolean;
}

/** A session's verdict on a command that is about to be executed. */
export type Admission =
  /** Execute the command, and pass its result to `remember`. */
  | { readonly type: 'execute' }
  /** It was executed before; this was its reply. */
  | { readonly type: 'done'; readonly result: CommandResult }
  /** It was executed before, but its entry or its request has no room for repeating the reply. */
  | { readonly type: 'postponed' }
  /** The session does not exist or has expired, or a purge has erased the reply. */
  | { readonly type: 'expired' }
  /** The sequence number is below the floor: the client has already received or abandoned its reply. */
  | { readonly type: 'stale' }
  /** The sequence number is too far above the floor, or the session keeps too many bytes of replies. */
  | { readonly type: 'beyond-window' };

const execute: Admission = { type: 'execute' };
/**
 * The verdict on a retry whose reply was erased. Like an eviction, the loss of its reply leaves a retry with an unknown
 * outcome.
 */
const erased: Admission = { type: 'expired' };

/** A repeated reply is decoded and encoded again. At this weight, those of one entry also fit into a frame. */
const REPEAT_WORK_PER_BYTE = 4;

/** The size of kept values above which a session can be evicted for its group's share of memory. */
const LARGE_PAYLOAD_BYTES = 4096;

/** The approximate memory of a session without replies. */
const SESSION_BYTES = 512;
/** The most memory that a kept reply takes besides its values, as a multiple of its counted size. */
const REPLY_FACTOR = 4;
/** The idle time after which a session is unlikely to see a retry. */
const RETRY_MS = 10_000;
/** The part of the limit that `shrink` goes down to. It leaves a margin, because each call sorts all sessions. */
const SHRUNK_SHARE = 7 / 8;

/** The refusals of commands that their session does not admit. */
export const notAdmitted: { readonly [T in Exclude<Admission['type'], 'execute' | 'done'>]: Problem } = {
  expired: { code: 'session-expired', message: 'the session is unknown or has expired; open a new one' },
  stale: {
    code: 'bad-request',
    message: 'the sequence number is stale: the client has already acknowledged its reply',
  },
  postponed: tooMuchWork,
  'beyond-window': { code: 'busy', message: 'the session has too many commands in flight' },
};

export class Sessions implements Table {
  readonly #byId = new Map<number, Session>();
  /**
   * The sessions as of the last sort, least recently used last. Keeping the order current would slow every command, so
   * entries that were used since are skipped, and the list is sorted again when it runs out.
   */
  #byUse: { readonly session: Session; readonly use: number }[] = [];
  /** The sessions with large replies. */
  readonly #large = new Set<Session>();
  /** The number of stored records of each session that has several. */
  readonly #recordCounts = new Map<number, number>();
  #lastUse = 0;
  /** No session was last used before this lease time. */
  #oldestUseMs = 0;
  /** The ids of the sessions that changed or were dropped since the last flush. */
  #changed = new Set<number>();
  readonly #limits: Limits;
  /** The header of the entry that is being applied, which gives the group's shares of the limits. */
  #header: EntryHeader | undefined;
  /** The bytes that the reply to the current request may still take. */
  #requestBytesLeft = Infinity;
  readonly #timings: Timings;
  readonly #evicted: Counter;
  readonly #expired: Counter;
  #replyBytes = 0;
  #bytes = 0;
  /** The id of the first session opened since the last flush. It and the later ones need no tombstone. */
  #firstUnstored = Infinity;
  /** The most recently used session, if it still exists. It saves the other commands of a batch a lookup. */
  #latest: Session | undefined;

  /** A protocol without a log stores no sessions, and has no `place`. */
  constructor({ limits, timings }: Settings, metrics: Metrics, place?: GroupStorage) {
    this.#limits = limits;
    this.#timings = timings;
    this.#evicted = metrics.counter('sessions_evicted_total');
    this.#expired = metrics.counter('sessions_expired_total');
    const stored = place ? storedSessions(place) : [];
    for (const { session, records } of stored.sort((a, b) => a.session.usedRevision - b.session.usedRevision)) {
      this.#add(session, false);
      if (records > 1) this.#recordCounts.set(session.id, records);
    }
  }

  get size(): number {
    return this.#byId.size;
  }

  get replyBytes(): number {
    return this.#replyBytes;
  }

  /** The approximate memory of the sessions, without their large replies. All replicas agree on it. @internal */
  get bytes(): number {
    return this.#bytes;
  }

  beginLogEntry(header: EntryHeader | undefined): void {
    this.#header = header;
  }

  /** The reply to a request must fit into a message, so it gets the limit of a session without any share. */
  beginRequest(): void {
    this.#requestBytesLeft = hasRule(this.#header, 'sharedLimits') ? this.#limits.replyBytesPerSessionMax : Infinity;
  }

  /** Opens the session whose id is this revision. */
  open(revision: number, leaseMs: number, owner = 0): void {
    const replies = new KeptReplies();
    this.#latest = this.#add({ id: revision, owner, usedRevision: revision, usedMs: leaseMs, floor: 0, replies }, true);
    this.#changed.add(revision);
    this.#firstUnstored = Math.min(this.#firstUnstored, revision);
    if (this.size > this.#shareOf(this.#limits.sessionsPerGroupMax))
      this.#evictOne(this.#leastRecentlyUsed() as Session);
  }

  /**
   * Looks a command up before it is executed, and forgets what the client no longer waits for. A repeated reply is
   * charged to `entry`.
   */
  admit(
    id: number,
    sequence: number,
    floor: number,
    revision: number,
    leaseMs: number,
    principal = 0,
    entry?: Pick<ApplyContext, 'workBytes'>,
  ): Admission {
    const session = this.#find(id);
    if (session === undefined || session.owner !== principal) {
      mark('session-expired');
      return { type: 'expired' };
    }
    this.#touch(session, revision, leaseMs);
    this.#forgetBelow(session, floor);
    if (sequence < session.floor) {
      mark('session-stale');
      return { type: 'stale' };
    }
    const repeatedBytes = session.replies.payloadBytesOf(sequence);
    if (repeatedBytes > 0 && entry !== undefined) {
      if (entry.workBytes > ENTRY_WORK_BYTES_MAX || this.#requestBytesLeft <= 0) return { type: 'postponed' };
      this.#requestBytesLeft -= repeatedBytes;
      entry.workBytes += REPEAT_WORK_PER_BYTE * repeatedBytes;
    }
    const result = session.replies.get(sequence);
    if (result !== undefined && isErased(result)) return erased;
    if (result !== undefined) {
      mark('session-reply-repeated');
      return { type: 'done', result };
    }
    if (sequence >= session.floor + this.#shareOf(this.#limits.sessionWindowMax)) {
      mark('session-window-full');
      return { type: 'beyond-window' };
    }
    // Always admit the command at the floor, because the other replies cannot be dropped until it is answered.
    const full =
      this.#requestBytesLeft <= 0 || session.replies.bytes >= this.#shareOf(this.#limits.replyBytesPerSessionMax);
    if (full && sequence > session.floor) return { type: 'beyond-window' };
    return execute;
  }

  has(id: number): boolean {
    return this.#byId.has(id);
  }

  hasReply(id: number, sequence: number): boolean {
    return this.#find(id)?.replies.get(sequence) !== undefined;
  }

  /** Keeps the result of an admitted command. `shareBytes` is the entry's limit on the replies of all sessions. */
  remember(id: number, sequence: number, result: CommandResult, shareBytes = Infinity): void {
    const session = this.#find(id);
    // The session was dropped during the command. Bytes that were added now would never be subtracted.
    if (session === undefined) return;
    const bytesBefore = this.#replyBytes;
    const bytesMax = Math.max(bytesBefore, this.#shareOf(this.#limits.sessionReplyBytesMax));
    this.#count(session, -1);
    session.replies.add(sequence, result);
    this.#count(session, 1);
    this.#requestBytesLeft -= this.#replyBytes - bytesBefore;
    if (this.#replyBytes > shareBytes && isLarge(session)) this.#evictLarge(shareBytes, session);
    while (this.#replyBytes > bytesMax) this.#evictOne(this.#leastRecentlyUsed() as Session);
  }

  /** Drops the sessions that were not used for too long. */
  expire({ leaseMs }: Pick<LogTime, 'leaseMs'>): void {
    const idleSinceMs = leaseMs - this.#timings.sessionIdleMs;
    while (this.#oldestUseMs < idleSinceMs) {
      const session = this.#leastRecentlyUsed();
      this.#oldestUseMs = session?.usedMs ?? leaseMs;
      if (session === undefined || session.usedMs >= idleSinceMs) return;
      this.#expired.add(1);
      this.#drop(session);
    }
  }

  /**
   * Evicts sessions if they exceed the limit: first the idle ones, and then the largest in whole KiB, so that a greedy
   * client cannot displace modest ones. Among equals, the least recently used goes first.
   *
   * @internal
   */
  shrink(bytesMax: number, leaseMs: number): void {
    if (this.#bytes <= bytesMax) return;
    const rankOf = (session: Session): number =>
      leaseMs - session.usedMs > RETRY_MS ? Number.MAX_SAFE_INTEGER : bytesOf(session) >> 10;
    for (const session of [...this.#byId.values()].sort((a, b) => rankOf(b) - rankOf(a) || a.use - b.use))
      if (this.#bytes > SHRUNK_SHARE * bytesMax) this.#evictOne(session);
    // The list would keep the evicted sessions in memory.
    this.#byUse = [];
  }

  /** Erases the replies that hold values. Their commands still count as executed. */
  eraseValues(): void {
    for (const session of this.#byId.values()) {
      this.#count(session, -1);
      if (session.replies.eraseValues()) this.#changed.add(session.id);
      this.#count(session, 1);
    }
  }

  dropAll(): void {
    for (const session of this.#byId.values()) this.#drop(session);
  }

  audit(invariants: Invariants, applied: LogTime & { readonly revision: number }): void {
    let replyBytes = 0;
    let bytes = 0;
    for (const session of this.#byId.values()) {
      const { id, usedRevision, usedMs, floor, replies } = session;
      const isUsedInPast = id <= usedRevision && usedRevision <= applied.revision && usedMs <= applied.leaseMs;
      invariants.check(isUsedInPast, 'a session was last used between its opening and now');
      replies.audit(invariants, floor);
      replyBytes += replies.bytes;
      bytes += bytesOf(session);
    }
    invariants.check(replyBytes === this.#replyBytes && bytes === this.#bytes, 'the size of the sessions is their sum');
  }

  /** Encodes the sessions at once, because they change in place. */
  startFlush(): Flush {
    const records = [...this.#changed].sort((a, b) => a - b).flatMap((id) => this.#recordsToFlush(id));
    this.#changed = new Set();
    this.#firstUnstored = Infinity;
    return flushOf(records);
  }

  /** The session's records, and tombstones for the stored ones that it no longer has. */
  #recordsToFlush(id: number): StateRecord[] {
    const session = this.#byId.get(id);
    if (session !== undefined) session.isChanged = false;
    const records = session === undefined ? [] : encodeSession(session);
    const storedCount = this.#recordCounts.get(id) ?? 1;
    if (records.length > 1) this.#recordCounts.set(id, records.length);
    else this.#recordCounts.delete(id);
    while (records.length < storedCount) records.push(sessionTombstone(id, records.length));
    return records;
  }

  #shareOf(limit: number): number {
    return Math.min(shareIn(this.#header, limit), limit * this.#limits.sessionSharesMax);
  }

  /** Adds a session as the most recently used one. */
  #add({ id, owner, usedRevision, usedMs, floor, replies }: StoredSession, isChanged: boolean): Session {
    this.#lastUse += 1;
    const session = { id, owner, use: this.#lastUse, usedRevision, usedMs, floor, replies, isChanged };
    this.#byId.set(id, session);
    this.#count(session, 1);
    return session;
  }

  #find(id: number): Session | undefined {
    return this.#latest?.id === id ? this.#latest : this.#byId.get(id);
  }

  /** Adds the session to the totals, or subtracts it before a change. */
  #count(session: Session, sign: 1 | -1): void {
    this.#replyBytes += sign * session.replies.bytes;
    this.#bytes += sign * bytesOf(session);
    if (!isLarge(session)) return;
    if (sign > 0) this.#large.add(session);
    else this.#large.delete(session);
  }

  #touch(session: Session, revision: number, leaseMs: number): void {
    this.#lastUse += 1;
    session.use = this.#lastUse;
    session.usedRevision = revision;
    session.usedMs = leaseMs;
    this.#latest = session;
    if (!session.isChanged) this.#changed.add(session.id);
    session.isChanged = true;
  }

  #leastRecentlyUsed(): Session | undefined {
    for (let last = this.#byUse.at(-1); last !== undefined; last = this.#byUse.at(-1)) {
      const { session, use } = last;
      if (session.use === use && this.#byId.has(session.id)) return session;
      this.#byUse.pop();
    }
    this.#byUse = [...this.#byId.values()]
      .map((session) => ({ session, use: session.use }))
      .sort((a, b) => b.use - a.use);
    return this.#byUse.at(-1)?.session;
  }

  #forgetBelow(session: Session, floor: number): void {
    if (floor <= session.floor) return;
    this.#count(session, -1);
    session.replies.forgetBelow(floor);
    this.#count(session, 1);
    session.floor = floor;
  }

  /**
   * Evicts large sessions, least recently used first. The session in use stays, so that its client can retry however
   * small the share is.
   */
  #evictLarge(shareBytes: number, inUse: Session): void {
    const large = [...this.#large].filter((session) => session !== inUse);
    for (const session of large.sort((a, b) => a.use - b.use))
      if (this.#replyBytes > shareBytes) this.#evictOne(session);
  }

  #evictOne(session: Session): void {
    mark('session-evicted');
    this.#evicted.add(1);
    this.#drop(session);
  }

  #drop(session: Session): void {
    if (session === this.#latest) this.#latest = undefined;
    this.#byId.delete(session.id);
    if (session.id >= this.#firstUnstored) this.#changed.delete(session.id);
    else this.#changed.add(session.id);
    this.#count(session, -1);
    // `#byUse` may still refer to it.
    session.replies.forgetBelow(Infinity);
  }
}

function bytesOf({ replies: { bytes, payloadBytes } }: Session): number {
  return SESSION_BYTES + REPLY_FACTOR * (bytes - payloadBytes) + Math.min(payloadBytes, LARGE_PAYLOAD_BYTES);
}

function isLarge({ replies }: Session): boolean {
  return replies.payloadBytes > LARGE_PAYLOAD_BYTES;
}
