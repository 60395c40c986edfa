/**
 * The prefixes of `--keep-previous`, under which a collection stays one value and so has a history.
 *
 * State: the last answer, and the read in flight. Invariant: unless a read fails, an answer is at most
 * `KEPT_PREFIXES_MS` old.
 */
import { transactionPartsOf } from '@kvorum/client/internal';
import { KEPT_PREFIXES_MS } from '@kvorum/common/internal';
import { encodeItems } from '../data/items.ts';
import { fromBytes } from '../resp/reply.ts';
import type { OwnCluster } from './cluster/own-cluster.ts';
import { ignoreOutage } from './cluster/own-cluster.ts';

const TIMEOUT_MS = 2000;

export class KeptPrefixes {
  readonly #cluster: OwnCluster;
  #encoded = '';
  #validUntilMs = 0;
  #reading: Promise<string> | undefined;
  /** The partition to ask. Every partition has the settings, so a failure moves on to the next. */
  #partition = 0;

  constructor(cluster: OwnCluster) {
    this.#cluster = cluster;
  }

  /** The encoded list, if it is known without a read. */
  get current(): string | undefined {
    return performance.now() < this.#validUntilMs ? this.#encoded : undefined;
  }

  async read(): Promise<string> {
    return this.current ?? (this.#reading ??= this.#read().finally(() => (this.#reading = undefined)));
  }

  async #read(): Promise<string> {
    const startMs = performance.now();
    const parts = transactionPartsOf(this.#cluster.client);
    const prefixes = await parts.keptPrefixes(this.#partition, TIMEOUT_MS).catch(ignoreOutage);
    if (prefixes === undefined) this.#partition += 1;
    else [this.#encoded, this.#validUntilMs] = [encodeItems(prefixes.map(fromBytes)), startMs + KEPT_PREFIXES_MS];
    return this.#encoded;
  }
}
