/**
 * Chooses the node that serves the page.
 *
 * State: the last choice, which is kept while it answers so that the page shows one node's view; and the search in
 * flight, which concurrent callers share. Nodes are probed, because one may also be paused or killed from a shell.
 */
import type { LocalCluster } from '../local-cluster.ts';
import type { ServerProcess } from '../server-process.ts';

const PROBE_TIMEOUT_MS = 700;

export class LiveNode {
  readonly #cluster: LocalCluster;
  #last: ServerProcess | undefined;
  #search: Promise<ServerProcess | undefined> | undefined;

  constructor(cluster: LocalCluster) {
    this.#cluster = cluster;
  }

  /** Undefined if every node is down or paused. */
  find(): Promise<ServerProcess | undefined> {
    return (this.#search ??= this.#choose().finally(() => (this.#search = undefined)));
  }

  async #choose(): Promise<ServerProcess | undefined> {
    const inOrder = new Set([this.#last, ...this.#cluster.servers]);
    const candidates = [...inOrder].filter(
      (server): server is ServerProcess => server?.running === true && !server.paused,
    );
    for (const server of candidates) {
      if (await server.isReady(PROBE_TIMEOUT_MS)) return (this.#last = server);
    }
    // On a busy machine every probe can time out.
    return candidates[0];
  }
}
