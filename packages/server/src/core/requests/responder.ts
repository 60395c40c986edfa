/**
 * The interface between the gateway and the parts that serve requests.
 */
import type { ReplyBody, RequestBody } from '@kvorum/common';
import type { ReadBudget } from '../read-budget.ts';
import type { ClientLink } from './client-link.ts';

/** Where the replies to a request go. */
export interface Responder {
  /** The one reply, or the last of a stream. */
  reply(body: ReplyBody): void;
  /** One more reply of a stream; the client's credit shrinks by its size. */
  push(body: ReplyBody): void;
  /** Bytes that may be pushed now; 0 for a request that wants one reply. */
  readonly credit: number;
  /** Whether nobody takes more: the client has gone meanwhile or has cancelled the stream, or it had its last reply. */
  isAbandoned(): boolean;
  /** Calls back when a stream without credit got some, and when it is abandoned. */
  onCredit(callback: () => void): void;
  /** Bounds the reply of a read. */
  readonly budget?: ReadBudget;
}

/** Answers a request, at once or later. */
export type RequestHandler = (body: RequestBody, responder: Responder, link: ClientLink) => void;
