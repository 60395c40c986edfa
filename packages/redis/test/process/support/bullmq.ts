/** The parts of a BullMQ application, each with connections of its own to one node. */
import type { Processor, WorkerOptions } from 'bullmq';
import { FlowProducer, Queue, QueueEvents, Worker } from 'bullmq';
import type { Bench } from '@kvorum/test-support/servers/bench';
import { HOST } from '@kvorum/test-support/servers/platform';

const RECONNECT_MS = 100;

interface Part {
  on(event: 'error', listener: (error: Error) => void): unknown;
  close(force: boolean): Promise<void>;
}

export class BullMq {
  /** The messages of the `error` events of all parts. */
  readonly errors: string[] = [];
  readonly #bench: Bench;
  readonly #name: string;

  constructor(bench: Bench, name: string) {
    this.#bench = bench;
    this.#name = name;
  }

  queue(port: number): Queue {
    return this.#own(new Queue(this.#name, optionsOf(port)));
  }

  flows(port: number): FlowProducer {
    return this.#own(new FlowProducer(optionsOf(port)));
  }

  /** It reads from the first event, so it misses none while it connects. */
  events(port: number): QueueEvents {
    return this.#own(new QueueEvents(this.#name, { ...optionsOf(port), lastEventId: '0' }));
  }

  worker(port: number, processor: Processor | null, options: Partial<WorkerOptions> = {}): Worker {
    return this.#own(new Worker(this.#name, processor, { ...optionsOf(port), ...options }));
  }

  #own<Owned extends Part>(part: Owned): Owned {
    part.on('error', ({ message }) => this.errors.push(message));
    this.#bench.atEnd(() => part.close(true));
    return part;
  }
}

function optionsOf(port: number) {
  return { connection: { host: HOST, port, retryStrategy: () => RECONNECT_MS, maxRetriesPerRequest: null } };
}
