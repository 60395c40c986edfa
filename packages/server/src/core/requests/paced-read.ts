/**
 * The responder of a get, a batch of gets or a scan. It charges the reply to the connection's budget, and defers the
 * read if there is none. Starting a read again is safe: it changes nothing, and it still takes effect between its
 * request and its reply.
 *
 * Invariant: the client gets one reply, however often the read starts.
 */
import type { ReplyBody } from '@kvorum/common';
import { isReadReply, RETRY_AFTER_MS_MAX } from '@kvorum/common';
import { hasPhrase } from '@kvorum/common/internal';
import type { ReadBudget } from '../messages/read-budget.ts';
import { isOverBudget, OVER_BUDGET, payloadBytes } from '../messages/read-budget.ts';
import type { ReaderId } from '../messages/reader-id.ts';
import type { ReplyHost } from './one-reply.ts';
import { OneReply } from './one-reply.ts';
import type { DeferredRead, ReadPacer } from './read-pacer.ts';
import type { RequestHandler } from './responder.ts';

/**
 * The refusal of a deferred read. It asks for the longest pause, because enough reads are waiting to keep the node busy
 * that long.
 */
const REFUSED: ReplyBody = { ...OVER_BUDGET, retryAfterMs: RETRY_AFTER_MS_MAX };

export interface ReadHost extends ReplyHost {
  readonly pacer: ReadPacer;
  readonly handler: RequestHandler;
}

export class PacedRead extends OneReply<ReadHost> implements ReadBudget, DeferredRead {
  expectedBytes = 0;
  /** A replica of this node charges a reply when it reads it. A peer's reply is charged when it arrives. */
  #isCharged = false;
  /** Whether it counts among the forwarded reads of its connection. */
  #isCounted = false;

  /** Starts the read, or defers it if the connection has deferred reads or too many in progress. */
  start(): void {
    const { pacer } = this.host;
    const { account } = this.link;
    if (account.deferred.length > 0 || !pacer.mayStart(account)) pacer.defer(account, this);
    else this.restart();
  }

  restart(): void {
    this.host.pacer.onStarted(this.link.account);
    this.host.handler(this.asked, this, this.link);
  }

  refuse(): void {
    super.reply(REFUSED);
  }

  get budget(): ReadBudget {
    return this;
  }

  get reader(): ReaderId {
    return this.link.reader;
  }

  hasRoom(): boolean {
    return this.host.pacer.hasRoom(this.link.account);
  }

  take(bytes: number): boolean {
    this.#isCharged = this.host.pacer.take(this.link.account, bytes);
    return this.#isCharged;
  }

  onForwarded(): void {
    if (!this.#isCounted) this.link.account.forwarded += 1;
    this.#isCounted = true;
  }

  override reply(body: ReplyBody): void {
    const { pacer } = this.host;
    const { account } = this.link;
    if (this.#isCounted) account.forwarded -= 1;
    this.#isCounted = false;
    pacer.settle(account, this);
    if (body.type === 'refused' && hasPhrase(body.message, 'over-read-share')) this.link.usage.onRefused('reads');
    if (isOverBudget(body)) {
      // An equal refusal that is another object has come from a peer.
      if (body !== OVER_BUDGET) pacer.slowDown(account);
      pacer.defer(account, this);
    } else if (this.#isCharged || !isReadReply(body) || this.take(payloadBytes(body))) super.reply(body);
    else pacer.defer(account, this);
  }
}
