/**
 * Sends single requests to other servers over the client protocol, which works without a peer link.
 *
 * State: the calls in flight. Invariant: each call is answered once, at the latest one timeout after its last progress, unless the caller has stopped.
 */
import type { Address, CancelTimer, ErrorCode, ReplyBody, RequestBody } from '@kvorum/common';
import { DecodeError, decodeReplies, encodeRequests } from '@kvorum/common';
import type { NodePorts } from '../node-options.ts';

type CallerPorts = Pick<NodePorts, 'clock' | 'dialer'>;

export type CallResult =
  ReplyBody | { readonly type: 'failed'; readonly reason: string; readonly code?: ErrorCode | undefined };

export class NodeCaller {
  readonly #ports: CallerPorts;
  readonly #timeoutMs: number;
  readonly #needsTls: boolean;
  /** Each function ends one call. */
  readonly #calls = new Set<() => void>();

  /** With `needsTls`, a call fails if the dialer has fallen back to plaintext. */
  constructor(ports: CallerPorts, timeoutMs: number, { needsTls = false } = {}) {
    this.#ports = ports;
    this.#timeoutMs = timeoutMs;
    this.#needsTls = needsTls;
  }

  call(address: Address, body: RequestBody, done: (result: CallResult) => void): void {
    const end = (): void => {
      cancelTimer();
      connection.close('the request is finished');
    };
    const settle = (result: CallResult): void => {
      if (!this.#calls.delete(end)) return;
      end();
      done(result);
    };
    const connection = this.#ports.dialer.dial(address, {
      onProgress: () => {
        cancelTimer();
        if (this.#calls.has(end)) cancelTimer = startTimer();
      },
      onOpen: (): void => {
        if (this.#needsTls && connection.isEncrypted !== true)
          settle({ type: 'failed', reason: 'it does not use TLS' });
        else connection.send(encodeRequests([{ id: 1, body }]));
      },
      onFrame: (frame) => settle(decodeResult(frame)),
      onClose: (reason, code) => settle({ type: 'failed', reason, code }),
    });
    const startTimer = (): CancelTimer =>
      this.#ports.clock.setTimer(this.#timeoutMs, () =>
        settle({ type: 'failed', reason: `no answer within ${this.#timeoutMs} ms` }),
      );
    let cancelTimer = startTimer();
    this.#calls.add(end);
  }

  stop(): void {
    const calls = [...this.#calls];
    this.#calls.clear();
    for (const end of calls) end();
  }
}

function decodeResult(frame: Uint8Array): CallResult {
  try {
    return decodeReplies(frame)[0]?.body ?? { type: 'failed', reason: 'the reply is empty' };
  } catch (error) {
    if (error instanceof DecodeError) return { type: 'failed', reason: 'the reply is malformed' };
    throw error;
  }
}
