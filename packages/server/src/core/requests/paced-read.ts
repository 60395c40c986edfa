/**
 * The responder of a get, a batch of gets or a scan. It charges the reply to the connection's budget, and defers the read if there is
 * none. Starting a read again is safe: it changes nothing, and it still takes effect between its request and its reply.
 *
 * Invariant: the client gets one reply, however often the read starts.
 */
import type { ReplyBody, RequestBody } from '@kvorum/common';
import { isReadReply, RETRY_AFTER_MS_MAX } from '@kvorum/common';
import type { ReadBudget } from '../read-budget.ts';
import { isOverBudget, OVER_BUDGET, payloadBytes } from '../read-budget.ts';
import type { ClientLink } from './client-link.ts';
import type { DeferredRead, ReadPacer } from './read-pacer.ts';
import { FORWARDED_READS_MAX } from './read-pacer.ts';
import type { RequestHandler, Responder } from './responder.ts';

/** Enough reads are waiting to keep the node busy during the longest pause. */
const REFUSED: ReplyBody = { ...OVER_BUDGET, retryAfterMs: RETRY_AFTER_MS_MAX };

export interface ReadHost {
  readonly pacer: ReadPacer;
  readonly handler: RequestHandler;
  answer(link: ClientLink, id: number, asked: RequestBody, body: ReplyBody, cameInMs: number): void;
}

export class PacedRead implements Responder, ReadBudget, DeferredRead {
  readonly id: number;
  readonly cameInMs: number;
  expectedBytes = 0;
  readonly #host: ReadHost;
  readonly #link: ClientLink;
  readonly #asked: RequestBody;
  /** A replica of this node charges a reply when it reads it. A peer's reply is charged when it arrives. */
  #isCharged = false;
  /** Whether it counts among the forwarded reads of its connection. */
  #isCounted = false;

  constructor(host: ReadHost, link: ClientLink, id: number, asked: RequestBody, cameInMs: number) {
    this.id = id;
    this.cameInMs = cameInMs;
    this.#host = host;
    this.#link = link;
    this.#asked = asked;
  }

  /** Queues behind the deferred reads of the connection, if there are any, or if too many are at peers. */
  start(): void {
    const { account } = this.#link;
    if (account.deferred.length > 0 || account.forwarded >= FORWARDED_READS_MAX) this.#host.pacer.defer(account, this);
    else this.restart();
  }

  restart(): void {
    this.#host.handler(this.#link.dialect.upgradeRequest(this.#asked), this, this.#link);
  }

  refuse(): void {
    this.#answer(REFUSED);
  }

  get budget(): ReadBudget {
    return this;
  }

  hasRoom(): boolean {
    return this.#host.pacer.hasRoom(this.#link.account);
  }

  take(bytes: number): boolean {
    this.#isCharged = this.#host.pacer.take(this.#link.account, bytes);
    return this.#isCharged;
  }

  onForwarded(): void {
    if (!this.#isCounted) this.#link.account.forwarded += 1;
    this.#isCounted = true;
  }

  reply(body: ReplyBody): void {
    const { pacer } = this.#host;
    const { account } = this.#link;
    if (this.#isCounted) account.forwarded -= 1;
    this.#isCounted = false;
    if (this.expectedBytes > 0) pacer.settle(account, this);
    if (isOverBudget(body)) {
      // A copy has come from a peer.
      if (body !== OVER_BUDGET) pacer.slowDown(account);
      pacer.defer(account, this);
    } else if (this.#isCharged || !isReadReply(body) || this.take(payloadBytes(body))) this.#answer(body);
    else pacer.defer(account, this);
  }

  push(body: ReplyBody): void {
    this.reply(body);
  }

  get credit(): number {
    return 0;
  }

  isAbandoned(): boolean {
    return this.#link.isClosed;
  }

  onCredit(): void {
    // It never has any.
  }

  #answer(body: ReplyBody): void {
    this.#host.answer(this.#link, this.id, this.#asked, body, this.cameInMs);
  }
}
