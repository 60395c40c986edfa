/**
 * Lets a command wait for a large request, which can hold its keys for longer than a call of the client lasts. An outage can leave keys
 * locked too, so the command waits only while every partition answers.
 *
 * State: the running probe of the partitions. Invariant: work is repeated only after a failure that wrote nothing.
 */
import { KvorumError } from '@kvorum/common';
import { hiddenKinds } from '@kvorum/common/internal';
import { LARGE_RETRY_MS_MAX } from '../limits.ts';
import { toBytes } from '../resp/reply.ts';
import type { OwnCluster } from './own-cluster.ts';
import { ignoreOutage } from './own-cluster.ts';

/** These refusals share their code with those of an overloaded node. */
const HELD = /has locked this data|has reserved the key|conflicts with another one/;
/** No key has this prefix, so no lock delays the count. Its timeout outlasts an election. */
const PROBE = { prefix: toBytes(`${hiddenKinds.temporary}probe`), timeoutMs: 2000 };

export class LockWaits {
  readonly #cluster: OwnCluster;
  #probe: Promise<number | undefined> | undefined;

  constructor(cluster: OwnCluster) {
    this.#cluster = cluster;
  }

  run<Result>(work: () => Promise<Result>): Promise<Result> {
    return work().catch((cause: unknown) => this.retry(cause, work));
  }

  /** Repeats `work`, which has failed with `cause`, while another transaction holds its keys. Rejects with the last failure. */
  async retry<Result>(cause: unknown, work: () => Promise<Result>): Promise<Result> {
    const endMs = performance.now() + LARGE_RETRY_MS_MAX;
    while (isHeld(cause) && performance.now() < endMs && (await this.#isAvailable()))
      try {
        return await work();
      } catch (next) {
        cause = next;
      }
    throw cause;
  }

  async #isAvailable(): Promise<boolean> {
    this.#probe ??= this.#cluster.client
      .count(PROBE)
      .catch(ignoreOutage)
      .finally(() => (this.#probe = undefined));
    return (await this.#probe) !== undefined;
  }
}

function isHeld(cause: unknown): boolean {
  return cause instanceof KvorumError && cause.retryable && cause.outcome === 'not-applied' && HELD.test(cause.detail);
}
