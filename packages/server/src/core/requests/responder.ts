/**
 * The interface between the client endpoint and the parts that serve requests.
 */
import type { ReplyBody, RequestBody } from '@kvorum/common';
import type { ReadBudget } from '../messages/read-budget.ts';
import type { ClientLink } from './client-link.ts';

/** Where the replies to a request go. */
export interface Responder {
  /** Sends the only reply, or the last of a stream. */
  reply(body: ReplyBody): void;
  /** Sends one more reply of a stream, and reduces the client's credit by its size. */
  push(body: ReplyBody): void;
  /** Bytes that may be pushed now; 0 for a request that wants one reply. */
  readonly credit: number;
  /**
   * Whether no more replies are wanted: the client has disconnected or cancelled the stream, or the last reply was
   * sent.
   */
  isAbandoned(): boolean;
  /** Sets the callback for when a stream without credit gets some, or is abandoned. */
  onCredit(callback: () => void): void;
  /** Bounds the reply of a read. */
  readonly budget?: ReadBudget;
}

/** Answers a request, at once or later. */
export type RequestHandler = (body: RequestBody, responder: Responder, link: ClientLink) => void;
