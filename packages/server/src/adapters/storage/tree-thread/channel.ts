/**
 * One end of the calls between two threads, in both directions.
 *
 * State: the calls that await their reply. Invariants: calls begin in the order they were made; every message carries
 * the state of its sender, which the receiver takes before it acts on the message.
 */
import type { MessagePort, Worker } from 'node:worker_threads';
import type { SentError } from './sent-error.ts';
import { errorToSend, receivedError } from './sent-error.ts';

type Calls<Side> = Record<keyof Side, (...args: never[]) => unknown>;

type Message =
  /** A call of a method. Without an id it gets no reply. */
  | { readonly type: 'call'; readonly id?: number; readonly name: PropertyKey; readonly args: readonly unknown[] }
  | { readonly type: 'result'; readonly id: number; readonly result: unknown }
  | { readonly type: 'error'; readonly id: number; readonly error: SentError };

type Port = MessagePort | Worker;

export class Channel<Remote extends Calls<Remote>, RemoteState> {
  /** The other side's state, as of its latest message. */
  remoteState: RemoteState;
  readonly #port: Port;
  readonly #handlers: Record<PropertyKey, (...args: unknown[]) => unknown>;
  readonly #ownState: () => unknown;
  readonly #waiting = new Map<number, { resolve(result: unknown): void; reject(error: Error): void }>();
  #lastId = 0;
  #failure: Error | undefined;

  constructor(port: Port, handlers: object, ownState: () => unknown, remoteState: RemoteState) {
    this.#port = port;
    this.#handlers = handlers as Record<PropertyKey, () => unknown>;
    this.#ownState = ownState;
    this.remoteState = remoteState;
    port.on('message', ([state, message]: [RemoteState, Message]) => {
      this.remoteState = state;
      this.#receive(message);
    });
  }

  /** Settles as the other side's handler does. */
  call<Name extends keyof Remote>(
    name: Name,
    ...args: Parameters<Remote[Name]>
  ): Promise<Awaited<ReturnType<Remote[Name]>>> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    const id = (this.#lastId += 1);
    return new Promise((resolve, reject) => {
      this.#waiting.set(id, { resolve, reject });
      this.#send({ type: 'call', id, name, args });
    });
  }

  /** A call without a reply. If its handler throws, the other thread has an uncaught exception. */
  notify<Name extends keyof Remote>(name: Name, ...args: Parameters<Remote[Name]>): void {
    this.#send({ type: 'call', name, args });
  }

  /** Rejects the calls in flight, and all later ones. */
  fail(error: Error): void {
    this.#failure = error;
    for (const call of this.#waiting.values()) call.reject(error);
    this.#waiting.clear();
  }

  #send(message: Message): void {
    // A result that is an array of bytes moves to the other thread.
    const moved =
      message.type === 'result' && message.result instanceof Uint8Array ? [message.result.buffer as ArrayBuffer] : [];
    this.#port.postMessage([this.#ownState(), message], moved);
  }

  #receive(message: Message): void {
    if (message.type === 'call') {
      const handle = (): unknown => this.#handlers[message.name]?.(...message.args);
      if (message.id === undefined) handle();
      else void this.#answer(message.id, handle);
      return;
    }
    const call = this.#waiting.get(message.id);
    this.#waiting.delete(message.id);
    if (message.type === 'result') call?.resolve(message.result);
    else call?.reject(receivedError(message.error));
  }

  async #answer(id: number, handle: () => unknown): Promise<void> {
    try {
      this.#send({ type: 'result', id, result: await handle() });
    } catch (error) {
      this.#send({ type: 'error', id, error: errorToSend(error) });
    }
  }
}
