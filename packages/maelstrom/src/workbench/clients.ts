/** The clients of a run. Each worker has one client, which sends one request at a time to its node. */
import type { Clock } from '@kvorum/common';
import type { Body } from '../node/message.ts';
import { RpcError } from '../node/rpc-error.ts';
import type { Network } from './network.ts';

export class Clients {
  readonly #clock: Clock;
  readonly #network: Network;
  #lastClient = 0;

  constructor(clock: Clock, network: Network) {
    this.#clock = clock;
    this.#network = network;
  }

  open(): WorkbenchClient {
    this.#lastClient += 1;
    return new WorkbenchClient(this.#clock, this.#network, `c${this.#lastClient}`);
  }
}

export class WorkbenchClient {
  readonly id: string;
  readonly #clock: Clock;
  readonly #network: Network;
  #lastMessageId = 0;
  #onReply: (reply: Body) => void = () => undefined;

  constructor(clock: Clock, network: Network, id: string) {
    this.#clock = clock;
    this.#network = network;
    this.id = id;
    network.register(id, ({ body }) => this.#onReply(body));
  }

  /** Removes the client from the network, so that nodes can no longer answer it. */
  close(): void {
    this.#network.unregister(this.id);
  }

  /** Sends a request. Rejects with an RpcError if the reply is an error, or does not arrive in time. */
  ask(dest: string, body: Body, timeoutMs: number): Promise<Body> {
    this.#lastMessageId += 1;
    const id = this.#lastMessageId;
    return new Promise((resolve, reject) => {
      const cancelTimer = this.#clock.setTimer(timeoutMs, () => {
        this.#onReply = () => undefined;
        const hint = stray === undefined ? '' : `; it sent ${stray} without "in_reply_to"`;
        reject(new RpcError('timeout', `${dest} did not answer within ${timeoutMs} ms${hint}`));
      });
      let stray: string | undefined;
      this.#onReply = (reply) => {
        if (reply.in_reply_to === undefined) stray = reply.type;
        // Ignore a duplicate, or the reply to a request that has timed out.
        if (reply.in_reply_to !== id) return;
        cancelTimer();
        this.#onReply = () => undefined;
        if (reply.type !== 'error') resolve(reply);
        else {
          const { code, text } = reply;
          const said =
            typeof text === 'string' && text !== '' ? text : `the error ${JSON.stringify(code)}, without a text`;
          if (typeof code === 'number') reject(new RpcError(code, said));
          else
            reject(
              new RpcError('crash', `an error whose code is ${JSON.stringify(code)}, which is no integer: ${said}`),
            );
        }
      };
      // Send a copy, so that a node in this process cannot change the recorded history.
      this.#network.send({ src: this.id, dest, body: { ...structuredClone(body), msg_id: id } });
    });
  }
}
