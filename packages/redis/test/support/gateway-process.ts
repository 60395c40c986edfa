/** The threads and sockets of one incarnation of a simulated node's process, in virtual time. */
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { Worker } from 'node:worker_threads';
import type { VirtualTime } from '@kvorum/test-support/core/virtual-time';
import type { Fence } from '../../../../simulations/src/world/process.ts';
import { setV8Flags } from '../../../server/src/adapters/process/v8-flags.ts';

/** The delay of a socket in each direction. */
const SOCKET_US = 100;

export class GatewayProcess {
  readonly #time: VirtualTime;
  readonly #fence: Fence;
  /** For each thread, the function that ends it in real time. */
  readonly #threadEnders: (() => Promise<unknown>)[] = [];
  /** The clients' ends of the open sockets. */
  readonly #clientEnds = new Set<Duplex>();

  constructor(time: VirtualTime, fence: Fence) {
    this.#time = time;
    this.#fence = fence;
  }

  enter(callback: () => void): void {
    this.#time.enter(this.#fence, callback);
  }

  /** Starts a real thread, which must answer each message with one of its own. `answerUs` is how long that takes. */
  startThread(program: string, answerUs: () => number): Worker {
    setV8Flags();
    const worker = new Worker(program, { eval: true, execArgv: [] });
    const post = worker.postMessage.bind(worker);
    const emit = worker.emit.bind(worker);
    const terminate = worker.terminate.bind(worker);
    this.#threadEnders.push(terminate);
    let onAnswer: ((deliver: () => void) => void) | undefined;
    worker.emit = (event, ...values) => {
      if (event !== 'message' && event !== 'error') return emit(event, ...values);
      onAnswer?.(() => this.#time.later(this.#fence, answerUs(), () => emit(event, ...values)));
      return true;
    };
    worker.postMessage = (message) => {
      this.#time.waitFor(new Promise((resolve) => (onAnswer = resolve)));
      post(message);
    };
    worker.terminate = () =>
      new Promise((resolve) => {
        this.#time.waitFor(terminate().then((code) => () => this.#time.later(this.#fence, 0, () => resolve(code))));
      });
    return worker;
  }

  /** Connects a client of the test to this process, and returns the client's end. */
  connect(accept: (socket: Socket) => void): Socket {
    const near: Duplex = this.#socketTo(this.#fence, () => far, false);
    const far: Duplex = this.#socketTo(undefined, () => near, true);
    this.#clientEnds.add(near);
    near.on('close', () => this.#clientEnds.delete(near));
    this.#time.later(this.#fence, SOCKET_US, () => accept(far as Socket));
    return Object.assign(near, { setNoDelay: () => near, setKeepAlive: () => near }) as unknown as Socket;
  }

  /** Resets the sockets and ends the threads, once the process has ended. */
  async end(): Promise<void> {
    for (const near of this.#clientEnds) this.#time.later(undefined, SOCKET_US, () => near.destroy());
    await Promise.all(this.#threadEnders.map((terminate) => terminate()));
  }

  #socketTo(receiver: Fence | undefined, otherEnd: () => Duplex, allowHalfOpen: boolean): Duplex {
    const send = (arrive: (end: Duplex) => void): void =>
      this.#time.later(receiver, SOCKET_US, () => arrive(otherEnd()));
    return new Duplex({
      allowHalfOpen,
      read: () => undefined,
      writev: (chunks, done) => {
        send((end) => end.push(Buffer.concat(chunks.map(({ chunk }) => chunk as Buffer))));
        done();
      },
      final: (done) => {
        send((end) => end.push(null));
        done();
      },
      destroy: (error, done) => {
        send((end) => end.destroy());
        done(error);
      },
    });
  }
}
