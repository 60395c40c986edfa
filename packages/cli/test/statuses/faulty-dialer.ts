/**
 * A dialer that fails the n-th request of a client. It works on frames, so the client's own retries are part of the
 * test.
 */
import type { Address, Connection, ConnectionHandlers, Dialer, ErrorCode, Request } from '@kvorum/common';
import { decodeCommands, decodeRequests, encodeReplies, encodeRequests } from '@kvorum/common';
import { definitionOfCommand } from '@kvorum/common/internal';

export const requestFaults = [
  'one refusal',
  'a revoked token',
  'a full quota',
  'an outage before the effect',
  'an outage after the effect',
  'a lost reply',
  'a lost reply and a revoked token',
  'Ctrl-C',
] as const;

export type RequestFault = (typeof requestFaults)[number];

const REVOKED = 'the token has been revoked; ask an admin for a new one';

function addsData({ body }: Request): boolean {
  if (body.type !== 'group' || body.request.type !== 'execute') return false;
  return decodeCommands(body.request.commands).some(({ command }) => definitionOfCommand(command.type).grows(command));
}

export class FaultyDialer implements Dialer {
  readonly #inner: Dialer;
  readonly #fault: RequestFault;
  readonly #interrupt = new AbortController();
  readonly #connections: Connection[] = [];
  #requestsLeft: number;
  #dialFailure: [reason: string, code?: ErrorCode] | undefined;

  constructor(inner: Dialer, fault: RequestFault, nth: number) {
    this.#inner = inner;
    this.#fault = fault;
    this.#requestsLeft = nth;
  }

  get hasFailed(): boolean {
    return this.#requestsLeft <= 0;
  }

  /** Aborts for the fault "Ctrl-C". */
  get signal(): AbortSignal {
    return this.#interrupt.signal;
  }

  dial(address: Address, handlers: ConnectionHandlers): Connection {
    const failure = this.#dialFailure;
    if (failure !== undefined) {
      setImmediate(() => handlers.onClose(...failure));
      return { remote: 'nowhere', send: () => undefined, backlogBytes: () => 0, close: () => undefined };
    }
    const connection = this.#inner.dial(address, handlers);
    this.#connections.push(connection);
    return {
      remote: connection.remote,
      send: (frame) => {
        for (const request of decodeRequests(frame)) this.#send(request, connection, handlers);
      },
      backlogBytes: () => connection.backlogBytes(),
      close: (reason) => connection.close(reason),
    };
  }

  #send(request: Request, connection: Connection, handlers: ConnectionHandlers): void {
    const { id, body } = request;
    const pass = (): void => connection.send(encodeRequests([request]));
    const refuse = (code: ErrorCode, message: string): void => {
      const frame = encodeReplies([{ id, body: { type: 'refused', code, message, leader: 0, epoch: 0 } }]);
      setImmediate(() => handlers.onFrame(frame));
    };
    // These have no reply.
    if (body.type === 'credit' || body.type === 'cancel') return pass();
    this.#requestsLeft -= 1;
    if (!this.hasFailed) return pass();
    if (this.#fault === 'a revoked token') {
      this.#dialFailure = [REVOKED, 'unauthenticated'];
      return refuse('unauthenticated', REVOKED);
    }
    if (this.#fault === 'a full quota') {
      return addsData(request) ? refuse('too-large', 'quota exceeded: the prefix "" is full') : pass();
    }
    if (this.#requestsLeft < 0) return pass();
    if (this.#fault === 'one refusal') return refuse('bad-request', 'the request is refused');
    if (this.#fault !== 'an outage before the effect') pass();
    if (this.#fault === 'Ctrl-C') return queueMicrotask(() => this.#interrupt.abort());
    if (this.#fault === 'a lost reply and a revoked token') this.#dialFailure = [REVOKED, 'unauthenticated'];
    else if (this.#fault !== 'a lost reply') this.#dialFailure = ['connection refused'];
    for (const each of this.#connections) each.close('connection reset');
  }
}
