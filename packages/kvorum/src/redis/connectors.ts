/**
 * The values of ioredis's option `Connector`. Only a connector sees a connection's options when the connection is
 * created, which worker-connections.ts needs.
 */
import { connect, Socket } from 'node:net';
import type { Connector, Ioredis } from './installed-ioredis.ts';
import type { RetryOptions } from './worker-connections.ts';
import { adaptToWorker } from './worker-connections.ts';

interface DirectoryOptions extends RetryOptions {
  readonly host: string;
  readonly port: number;
  readonly disconnectTimeout: number;
}

/** Connects like ioredis's own connector for one server, which that package does not export. */
export class DirectoryConnector implements Connector {
  firstError?: Error;
  readonly #options: DirectoryOptions;
  #socket: Socket | undefined;

  constructor(options: DirectoryOptions) {
    adaptToWorker(options);
    this.#options = options;
  }

  connect(): Promise<Socket> {
    this.#socket = connect(this.#options.port, this.#options.host).once('error', (error) => (this.firstError = error));
    return Promise.resolve(this.#socket);
  }

  /** Whether the server has the right role. */
  check(): boolean {
    return true;
  }

  disconnect(): void {
    const socket = this.#socket?.end();
    setTimeout(() => socket?.destroy(), this.#options.disconnectTimeout).unref();
  }
}

/**
 * ioredis either asks the sentinels forever, where `maxRetriesPerRequest` does not count, or ends the client for good.
 * This connector asks each of them once, and then fails like a refused socket, after which ioredis reconnects.
 */
export function clusterConnector({ SentinelConnector }: Ioredis): new (options: RetryOptions) => Connector {
  return class ClusterConnector extends SentinelConnector {
    constructor(options: RetryOptions) {
      adaptToWorker(options);
      super(Object.assign(options, { sentinelRetryStrategy: null }));
    }

    override async connect(onEvent: unknown): Promise<Socket> {
      try {
        return await super.connect(onEvent);
      } catch (error) {
        this.firstError = new Error((error as Error).message.replace(' and retry is disabled', ''));
        return new Socket().destroy();
      }
    }
  };
}
