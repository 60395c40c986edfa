/**
 * Ends the server process, after a signal or a failure. A signal fails the probes, waits for `--shutdown-delay`, drains
 * the gateways, transfers leadership, and closes the storage.
 *
 * State: when the first stop signal came, and how to end the delay early. Invariant: the process exits only after the
 * log has been written or `lastLinesMs` has passed.
 */
import type { Timings } from '@kvorum/common';
import type { WebServer } from '../adapters/http/web-server.ts';
import type { ThrottledLogger } from '../adapters/logs/throttled-logger.ts';
import type { DataDirectory } from '../adapters/storage/data-directory.ts';
import type { Storages } from '../adapters/storage/storages.ts';
import type { WsPeerTransport } from '../adapters/websocket/ws-peer-transport.ts';
import type { Node } from '../core/index.ts';
import type { RedisPort } from '../process/open-redis-port.ts';
import { releaseStopSignals, signalActions } from '../process/signals.ts';
import type { Failure } from '../process/start-failure.ts';

export interface RunningServer {
  readonly node: Node;
  readonly transport: WsPeerTransport;
  readonly web: WebServer;
  /** An embedded server may open the port later. */
  readonly redis: () => RedisPort | undefined;
  readonly storages: Pick<Storages, 'log' | 'close'>;
  readonly directory: DataDirectory;
}

interface LogWriter {
  end(done: () => void): void;
}

/**
 * The time within which a repeated signal is ignored. A wrapper such as npx forwards one that its process group has
 * received too.
 */
const SIGNAL_ECHO_MS = 200;

export class Shutdown {
  readonly #logger: ThrottledLogger;
  readonly #writer: LogWriter;
  readonly #timings: Timings;
  #signalledAtMs: number | undefined;
  #endDelay: (() => void) | undefined;
  #isExiting = false;

  constructor(logger: ThrottledLogger, writer: LogWriter, timings: Timings) {
    this.#logger = logger;
    this.#writer = writer;
    this.#timings = timings;
  }

  get hasBegun(): boolean {
    return this.#signalledAtMs !== undefined || this.#isExiting;
  }

  /** Makes stop signals shut the server down gracefully. */
  onStarted(server: RunningServer, delayMs: number): void {
    signalActions.stop = (signal) => {
      if (!this.hasBegun) {
        void this.#shutDown(signal, server, delayMs);
        return;
      }
      const sinceFirstSignalMs = performance.now() - (this.#signalledAtMs ?? 0);
      if (sinceFirstSignalMs > SIGNAL_ECHO_MS) this.#endDelay?.();
    };
  }

  /** Logs the reason and exits with status 1. The caller has stopped the node. */
  fail({ message, fields }: Failure): void {
    process.exitCode = 1;
    this.#logger.error(message, fields);
    this.#exit();
  }

  /** Like `fail`, but aborts the process, because an exit would wait for a thread that is stuck in the system. */
  abort(failure: Failure): void {
    // This listener goes first, so that the data directory stays locked for as long as that thread may write.
    process.prependListener('exit', () => process.abort());
    this.fail(failure);
  }

  async #shutDown(signal: NodeJS.Signals, server: RunningServer, delayMs: number): Promise<void> {
    const { node, transport, web, redis, storages, directory } = server;
    const { shutdownMsMax } = this.#timings;
    this.#signalledAtMs = performance.now();
    node.announceStop();
    web.endKeepAlive();
    // No load balancer sends requests to a node that is not a member.
    if (delayMs > 0 && node.state === 'member') {
      this.#logger.info(
        `${signal}: the probes fail now, and the server shuts down in ${delayMs / 1000} s; repeat the signal to skip the delay`,
      );
      await waitAtMost(delayMs, (end) => {
        this.#endDelay = end;
      });
    }
    this.#logger.info(`${signal}: shuts down`);
    await Promise.all([web.drainApi(shutdownMsMax), redis()?.drain(shutdownMsMax)]);
    await waitAtMost(shutdownMsMax, (end) => node.prepareToStop(end));
    // The rest takes as long as the disk does. Another signal ends that wait.
    releaseStopSignals();
    node.stop();
    transport.close();
    web.close();
    // A write that waits for disk space has not been acknowledged.
    if (!storages.log.isFull) await storages.close();
    directory.release();
    this.#exit();
  }

  #exit(): void {
    if (this.#isExiting) return;
    this.#isExiting = true;
    this.#logger.flush();
    setTimeout(() => process.exit(), this.#timings.lastLinesMs).unref();
    this.#writer.end(() => process.exit());
  }
}

/** Calls `start`, and resolves when `end` is called or the timeout passes. */
function waitAtMost(timeoutMs: number, start: (end: () => void) => void): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, timeoutMs);
    start(() => {
      clearTimeout(timer);
      resolve();
    });
  });
}
