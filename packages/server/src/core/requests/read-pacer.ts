/**
 * Backpressure for reads. A connection holds the replies that it has not sent yet. A read that finds its connection or
 * the node over budget is deferred: it waits here, where it holds no values, and starts again when the budget allows.
 * Connections take turns. A client below its share may exceed the node's budget, so the unread replies of one token do
 * not hold up the reads of others. A read is also deferred while the node has too many in progress, because each takes
 * memory in its group.
 *
 * State: an account per connection, and the node's totals. Invariants: the reply that reaches a budget is the last to
 * be admitted, so a large value has the same chance as a small one; a connection that reads its replies can always get
 * a small one; a read waits at most `readWaitMsMax`, and not after its connection has closed; a connection counts
 * against the node until its memory is released.
 */
import type { CancelTimer, Clock, Counter, Gauge, Limits, Metrics, Settings, Timings } from '@kvorum/common';
import type { ClientAccount } from '@kvorum/common/internal';
import { Holdings } from '@kvorum/common/internal';

/** Replies up to this share of the connection's budget, in total, bypass the node's budget. */
const SMALL_SHARE = 1 / 128;
/**
 * A connection that holds more than this share of its budget is heavy. Heavy ones leave the rest of the node's budget
 * to the others.
 */
const HEAVY_SHARE = 1 / 4;
/**
 * The share of the node's budget for the expected replies of restarted reads. Other reads queue behind these in the
 * groups.
 */
const RESTARTED_SHARE = 1 / 8;
/** The smallest reply size that is reserved for a restarted read. */
const REPLY_BYTES_MIN = 64;
/**
 * The most reads of one connection in flight at peers. The peer's budget bounds their replies, but not the work of
 * refusing them.
 */
const FORWARDED_READS_MAX = 128;
/** How often backlogs are sampled, with and without deferred reads. A connection does not report when it drains. */
const POLL_MS = { deferred: 2, idle: 100 };

export interface PacedLink {
  /** @internal */
  readonly usage: ClientAccount;
  readonly isClosed: boolean;
  backlogBytes(): number;
  closeAsSlow(): void;
}

export interface DeferredRead {
  /** Ids give the order of arrival on a connection. */
  readonly id: number;
  readonly cameInMs: number;
  /** The bytes reserved for its reply since it was restarted. */
  expectedBytes: number;
  restart(): void;
  /** Answers `busy`. */
  refuse(): void;
}

/** The pacer's state of one connection. */
export class ReadAccount {
  readonly link: PacedLink;
  /** The deferred reads, oldest first. */
  deferred: DeferredRead[] = [];
  /** The last sample of the unsent bytes; 0 if they are few. */
  backlogBytes = 0;
  /** The bytes read in turn number `turn`, which are not yet part of the backlog. */
  turnBytes = 0;
  turn = 0;
  /** The estimated size of its next reply. */
  replyBytes = 0;
  /** The bytes reserved for the replies of its restarted reads. */
  expectedBytes = 0;
  /** Its reads that were forwarded and are not answered yet. */
  forwarded = 0;
  /** When the backlog last shrank, or began. */
  progressMs = 0;
  /**
   * When the client last confirmed that it is reading. On a slow link the backlog shrinks only in steps of megabytes.
   */
  receiptMs = 0;

  constructor(link: PacedLink) {
    this.link = link;
  }
}

export interface PacerPorts {
  readonly clock: Pick<Clock, 'monotonicMs' | 'setTimer'>;
  readonly metrics: Metrics;
  /** Schedules a call of `endTurn`. */
  readonly schedule: () => void;
}

export class ReadPacer {
  readonly #ports: PacerPorts;
  readonly #limits: Limits;
  readonly #timings: Timings;
  readonly #smallBytes: number;
  readonly #backlogged = new Set<ReadAccount>();
  readonly #backlogs = new Holdings<ReadAccount>();
  /** The reads that were started and are not answered yet. */
  readonly #started = new Holdings<ReadAccount>();
  readonly #deferred = new Holdings<ReadAccount>();
  /** The accounts with deferred reads, in round-robin order. */
  readonly #waiting = new Set<ReadAccount>();
  #turnBytes = 0;
  #turn = 0;
  #expectedBytes = 0;
  #poll: { readonly delayMs: number; readonly cancel: CancelTimer } | undefined;
  readonly #gauges: Readonly<Record<'backlog' | 'deferred', Gauge>>;
  readonly #counters: Readonly<Record<'deferred' | 'expired' | 'full' | 'abandoned', Counter>>;

  constructor(ports: PacerPorts, { limits, timings }: Settings) {
    const { metrics } = ports;
    this.#ports = ports;
    this.#limits = limits;
    this.#timings = timings;
    this.#smallBytes = limits.readBytesPerConnectionMax * SMALL_SHARE;
    this.#gauges = { backlog: metrics.gauge('client_backlog_bytes'), deferred: metrics.gauge('deferred_reads') };
    this.#counters = {
      deferred: metrics.counter('reads_deferred_total'),
      expired: metrics.counter('reads_dropped_total', { reason: 'expired' }),
      full: metrics.counter('reads_dropped_total', { reason: 'queue-full' }),
      abandoned: metrics.counter('reads_dropped_total', { reason: 'abandoned' }),
    };
  }

  /** Whether the node's budget is spent and this connection holds a part of it. */
  isCongesting(account: ReadAccount): boolean {
    return account.backlogBytes > 0 && !this.#fits(account, this.#backlogs.total, this.#limits.readBytesPerNodeMax);
  }

  /**
   * Whether the connection may start a read, within its limit of forwarded reads and the node's limit of started ones.
   * A connection without started reads, or a client below its share, may exceed the node's limit.
   */
  mayStart(account: ReadAccount): boolean {
    if (account.forwarded >= FORWARDED_READS_MAX) return false;
    if (this.#started.amountOf(account) === 0) return true;
    return this.#started.admits(account.link.usage.holder, 1, this.#limits.startedReadsPerNodeMax);
  }

  onStarted(account: ReadAccount): void {
    this.#started.add(account, account.link.usage.holder, 1);
  }

  /** Whether a reply of the usual size would be admitted. */
  hasRoom(account: ReadAccount): boolean {
    return this.#admits(account, this.#heldBy(account), account.replyBytes);
  }

  /** Charges a reply, or returns false if it is not admitted. */
  take(account: ReadAccount, bytes: number): boolean {
    account.replyBytes = Math.max(bytes, account.replyBytes >>> 1);
    if (!this.#admits(account, this.#heldBy(account), bytes)) return false;
    account.turnBytes = (account.turn === this.#turn ? account.turnBytes : 0) + bytes;
    account.turn = this.#turn;
    this.#turnBytes += bytes;
    return true;
  }

  /** A peer had no budget for a forwarded read: halves the number of reads that restart at a time. */
  slowDown(account: ReadAccount): void {
    const doubled = Math.max(2 * account.replyBytes, Math.ceil(this.#smallBytes));
    account.replyBytes = Math.min(doubled, this.#limits.readBytesPerConnectionMax);
  }

  defer(account: ReadAccount, read: DeferredRead): void {
    const { deferred } = account;
    if (account.link.isClosed) return this.#counters.abandoned.add(1);
    const { holder } = account.link.usage;
    if (deferred.length > 0 && !this.#deferred.admits(holder, 1, this.#limits.deferredReadsPerNodeMax)) {
      account.link.usage.onRefused('bytes');
      this.#counters.full.add(1);
      return read.refuse();
    }
    deferred.splice(deferred.findLastIndex(({ id }) => id < read.id) + 1, 0, read);
    this.#countDeferred(account);
    this.#counters.deferred.add(1);
    this.#ports.schedule();
  }

  /** Ends a started read that has its reply, or is deferred again, and releases its reservation. */
  settle(account: ReadAccount, read: DeferredRead): void {
    // `forget` has released all reads of a closed connection.
    if (this.#started.amountOf(account) === 0) return;
    this.#started.add(account, account.link.usage.holder, -1);
    account.expectedBytes -= read.expectedBytes;
    this.#expectedBytes -= read.expectedBytes;
    read.expectedBytes = 0;
  }

  /** Records that a frame of `frameBytes` was written to the connection, which leaves it with this backlog. */
  onSent(account: ReadAccount, frameBytes: number, backlogBytes: number): void {
    if (account.backlogBytes === 0 && backlogBytes <= this.#smallBytes) return;
    if (account.backlogBytes === 0 || backlogBytes < account.backlogBytes + frameBytes)
      account.progressMs = this.#ports.clock.monotonicMs();
    this.#setBacklog(account, backlogBytes);
  }

  onReceipt(account: ReadAccount): void {
    account.receiptMs = this.#ports.clock.monotonicMs();
  }

  /** The connection is gone. */
  forget(account: ReadAccount): void {
    this.#abandon(account);
    this.#setBacklog(account, 0);
    this.#expectedBytes -= account.expectedBytes;
    account.expectedBytes = 0;
    this.#started.delete(account);
  }

  /** To be called after the turn's replies were sent. It may produce further replies, which are refusals. */
  endTurn(): void {
    this.#turn += 1;
    this.#turnBytes = 0;
    if (this.#backlogged.size === 0 && this.#waiting.size === 0) return;
    const nowMs = this.#ports.clock.monotonicMs();
    for (const account of this.#backlogged) this.onSent(account, 0, account.link.backlogBytes());
    for (const account of this.#backlogged) if (this.#isStalled(account, nowMs)) account.link.closeAsSlow();
    for (const account of this.#waiting) this.#expire(account, nowMs);
    this.#restartRoundRobin();
    this.#gauges.deferred.set(this.#deferred.total);
    this.#pollLater();
  }

  #heldBy(account: ReadAccount): number {
    return account.backlogBytes + (account.turn === this.#turn ? account.turnBytes : 0);
  }

  #admits(account: ReadAccount, heldBytes: number, replyBytes: number): boolean {
    if (heldBytes + replyBytes <= this.#smallBytes) return true;
    const { readBytesPerConnectionMax, readBytesPerNodeMax } = this.#limits;
    const nodeShare = heldBytes > readBytesPerConnectionMax * HEAVY_SHARE ? HEAVY_SHARE : 1;
    return (
      heldBytes < readBytesPerConnectionMax &&
      this.#fits(account, this.#backlogs.total + this.#turnBytes, readBytesPerNodeMax * nodeShare)
    );
  }

  #fits({ link, replyBytes }: ReadAccount, usedBytes: number, bytesMax: number): boolean {
    return this.#backlogs.admits(link.usage.holder, replyBytes, bytesMax, usedBytes);
  }

  /** Must follow each change of the account's deferred reads. An account without any stops waiting. */
  #countDeferred(account: ReadAccount): void {
    this.#deferred.set(account, account.link.usage.holder, account.deferred.length);
    if (account.deferred.length > 0) this.#waiting.add(account);
    else this.#waiting.delete(account);
  }

  #setBacklog(account: ReadAccount, sampledBytes: number): void {
    const bytes = sampledBytes > this.#smallBytes ? sampledBytes : 0;
    if (bytes !== account.backlogBytes) this.#backlogs.set(account, account.link.usage.holder, bytes);
    account.backlogBytes = bytes;
    if (bytes > 0) this.#backlogged.add(account);
    else this.#backlogged.delete(account);
    this.#gauges.backlog.set(this.#backlogs.total);
  }

  /**
   * Whether to close the connection as a slow reader. Within its budget, on an uncongested node, it may pause for any
   * time. A congested node does not trust receipts.
   */
  #isStalled(account: ReadAccount, nowMs: number): boolean {
    const { readBytesPerConnectionMax, readBytesPerNodeMax } = this.#limits;
    const stalledMs = nowMs - account.progressMs;
    if (account.link.isClosed) return false;
    if (this.isCongesting(account)) return stalledMs >= this.#timings.congestedStallMsMax;
    const isInTheWay =
      account.backlogBytes >= readBytesPerConnectionMax || this.#backlogs.total >= readBytesPerNodeMax * HEAVY_SHARE;
    return isInTheWay && Math.min(stalledMs, nowMs - account.receiptMs) >= this.#timings.clientStallMsMax;
  }

  /** Refuses the reads that their client is about to time out and send again. */
  #expire(account: ReadAccount, nowMs: number): void {
    if (account.link.isClosed) return this.#abandon(account);
    const { deferred } = account;
    const firstKept = deferred.findIndex(({ cameInMs }) => nowMs - cameInMs < this.#timings.readWaitMsMax);
    if (firstKept === 0) return;
    const expired = deferred.splice(0, firstKept < 0 ? deferred.length : firstKept);
    this.#countDeferred(account);
    this.#counters.expired.add(expired.length);
    for (const read of expired) read.refuse();
  }

  #abandon(account: ReadAccount): void {
    if (account.deferred.length === 0) return;
    this.#counters.abandoned.add(account.deferred.length);
    account.deferred = [];
    this.#countDeferred(account);
    this.#gauges.deferred.set(this.#deferred.total);
  }

  /** Restarts one read per connection and round. An account that is added again is visited again, after the others. */
  #restartRoundRobin(): void {
    for (const account of this.#waiting) {
      if (!this.mayStart(account)) continue;
      const bytes = Math.max(account.replyBytes, REPLY_BYTES_MIN);
      const isNodeBusy = this.#expectedBytes >= this.#limits.readBytesPerNodeMax * RESTARTED_SHARE;
      if (isNodeBusy && account.expectedBytes + bytes > this.#smallBytes) continue;
      if (!this.#admits(account, account.backlogBytes + account.expectedBytes, account.replyBytes)) continue;
      const read = account.deferred.shift() as DeferredRead;
      this.#waiting.delete(account);
      this.#countDeferred(account);
      read.expectedBytes = bytes;
      account.expectedBytes += bytes;
      this.#expectedBytes += bytes;
      read.restart();
    }
  }

  #pollLater(): void {
    if (this.#backlogged.size === 0 && this.#waiting.size === 0) return;
    const delayMs = this.#waiting.size > 0 ? POLL_MS.deferred : POLL_MS.idle;
    if (this.#poll !== undefined && this.#poll.delayMs <= delayMs) return;
    this.#poll?.cancel();
    const cancel = this.#ports.clock.setTimer(delayMs, () => {
      this.#poll = undefined;
      this.#ports.schedule();
    });
    this.#poll = { delayMs, cancel };
  }
}
