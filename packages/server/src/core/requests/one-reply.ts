/** The responder of a request that gets one reply. It is one object without closures, because requests are many. */
import type { ReplyBody, RequestBody } from '@kvorum/common';
import type { ClientLink } from './client-link.ts';
import type { Responder } from './responder.ts';

export interface ReplyHost {
  answer(link: ClientLink, id: number, asked: RequestBody, body: ReplyBody, cameInMs: number): void;
}

export class OneReply<Host extends ReplyHost = ReplyHost> implements Responder {
  readonly id: number;
  readonly cameInMs: number;
  protected readonly host: Host;
  protected readonly link: ClientLink;
  protected readonly asked: RequestBody;

  constructor(host: Host, link: ClientLink, id: number, asked: RequestBody, cameInMs: number) {
    this.id = id;
    this.cameInMs = cameInMs;
    this.host = host;
    this.link = link;
    this.asked = asked;
  }

  reply(body: ReplyBody): void {
    this.host.answer(this.link, this.id, this.asked, body, this.cameInMs);
  }

  push(body: ReplyBody): void {
    this.reply(body);
  }

  get credit(): number {
    return 0;
  }

  isAbandoned(): boolean {
    return this.link.isClosed;
  }

  onCredit(): void {
    // A request with one reply never has credit.
  }
}
