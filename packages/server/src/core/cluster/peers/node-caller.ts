/**
 * Sends single requests to other servers over the client protocol, which works without a peer link.
 *
 * Invariant: each call is answered once, at the latest one timeout after its last progress, unless it is cancelled. Its
 * connection is closed by then.
 */
import type {
  Address,
  CancelTimer,
  Clock,
  Connection,
  Dialer,
  ErrorCode,
  ReplyBody,
  RequestBody,
} from '@kvorum/common';
import { decodeReplies, encodeRequests } from '@kvorum/common';
import { tryDecode } from '@kvorum/common/internal';

export interface CallerPorts {
  readonly clock: Clock;
  readonly dialer: Dialer;
}

interface Call {
  /** What the call is for, such as "join request". The server gets it in the reason for closing. */
  readonly name: string;
  readonly timeoutMs: number;
  /** Fails the call if the dialer has fallen back to plaintext. */
  readonly needsTls?: boolean;
  /** Encodes the request, once the connection is open. */
  request(connection: Connection): Uint8Array;
  onReply(frame: Uint8Array): void;
  onFailure(reason: string, code?: ErrorCode): void;
  onTimeout(): void;
}

export type CancelCall = (reason?: string) => void;

export function callNode({ clock, dialer }: CallerPorts, address: Address, call: Call): CancelCall {
  let isOver = false;
  const end: CancelCall = (reason = `the ${call.name} is finished`) => {
    if (isOver) return;
    isOver = true;
    cancelTimer();
    connection.close(reason);
  };
  /** Ends the call and reports its outcome, unless it has ended already. */
  const endWith = (report: () => void): void => {
    if (isOver) return;
    end();
    report();
  };
  const onTimeout = (): void => endWith(() => call.onTimeout());
  const startTimer = (): CancelTimer => clock.setTimer(call.timeoutMs, onTimeout);
  const connection: Connection = dialer.dial(address, {
    onProgress: () => {
      cancelTimer();
      if (!isOver) cancelTimer = startTimer();
    },
    onOpen: () => {
      if (call.needsTls !== true || connection.isEncrypted === true) connection.send(call.request(connection));
      else endWith(() => call.onFailure('it does not use TLS'));
    },
    onFrame: (frame) => endWith(() => call.onReply(frame)),
    onClose: (reason, code) => endWith(() => call.onFailure(reason, code)),
  });
  let cancelTimer = startTimer();
  return end;
}

export type CallResult =
  | ReplyBody
  | { readonly type: 'failed'; readonly reason: string; readonly code?: ErrorCode | undefined };

export function decodeResult(frame: Uint8Array): CallResult {
  const replies = tryDecode(() => decodeReplies(frame));
  if (replies === undefined) return { type: 'failed', reason: 'the reply is malformed' };
  return replies[0]?.body ?? { type: 'failed', reason: 'the reply is empty' };
}

/** Makes concurrent calls that end together at `stop`. */
export class NodeCaller {
  readonly #ports: CallerPorts;
  readonly #options: Pick<Call, 'timeoutMs' | 'needsTls'>;
  readonly #calls = new Set<CancelCall>();

  constructor(ports: CallerPorts, timeoutMs: number, { needsTls = false } = {}) {
    this.#ports = ports;
    this.#options = { timeoutMs, needsTls };
  }

  call(address: Address, body: RequestBody, done: (result: CallResult) => void): void {
    const settle = (result: CallResult): void => {
      this.#calls.delete(cancel);
      done(result);
    };
    const cancel = callNode(this.#ports, address, {
      ...this.#options,
      name: 'request',
      request: () => encodeRequests([{ id: 1, body }]),
      onReply: (frame) => settle(decodeResult(frame)),
      onFailure: (reason, code) => settle({ type: 'failed', reason, code }),
      onTimeout: () => settle({ type: 'failed', reason: `no answer within ${this.#options.timeoutMs} ms` }),
    });
    this.#calls.add(cancel);
  }

  stop(): void {
    for (const cancel of this.#calls) cancel();
    this.#calls.clear();
  }
}
