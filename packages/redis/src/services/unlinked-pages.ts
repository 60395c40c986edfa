/**
 * Frees the pages that the leaders have noted as unlinked, because those count against a quota. The gateway that deletes a note takes its ids.
 *
 * State: the ids that this gateway has taken, waiting or running. One that meets an outage or a conflict waits for the next tick.
 */
import { transactionPartsOf } from '@kvorum/client/internal';
import { ATTACHMENT_ID_BYTES, UNLINKED_NOTES } from '@kvorum/common/internal';
import { ownerKeyOf } from '../data/pages.ts';
import { fromBytes, toBytes } from '../resp/reply.ts';
import { freePages, proveUnlinked } from './free-pages.ts';
import type { OwnCluster } from './own-cluster.ts';
import { ignoreOutage } from './own-cluster.ts';

const RUNNING_MAX = 64;
const NOTES_AT_ONCE = 32;

export class UnlinkedPages {
  readonly #cluster: OwnCluster;
  readonly #onError: (error: unknown) => void;
  readonly #waiting = new Set<string>();
  readonly #running = new Set<Promise<unknown>>();
  #isTaking = false;

  constructor(cluster: OwnCluster, onError: (error: unknown) => void) {
    this.#cluster = cluster;
    this.#onError = onError;
  }

  tick(): void {
    if (this.#isTaking || this.#cluster.shape?.hasQuotas !== true) return;
    this.#isTaking = true;
    void this.#takeAll()
      .catch(ignoreOutage)
      .catch(this.#onError)
      .then(() => (this.#isTaking = false));
  }

  async #takeAll(): Promise<void> {
    const { client } = this.#cluster;
    const take = async (note: Uint8Array): Promise<void> => {
      // After an unknown outcome, perhaps no other gateway has the note.
      if ((await client.delete(note).catch(ignoreOutage))?.existed === false) return;
      const text = fromBytes(note);
      for (let at = text.indexOf('}') + 1; at < text.length; at += ATTACHMENT_ID_BYTES)
        this.#waiting.add(text.slice(at, at + ATTACHMENT_ID_BYTES));
    };
    for (let hasMore = true; hasMore;) {
      const notes: Uint8Array[] = [];
      for await (const { key } of client.keys({ prefix: toBytes(UNLINKED_NOTES), limit: NOTES_AT_ONCE }))
        notes.push(key);
      if (notes.length + this.#waiting.size === 0 || (await transactionPartsOf(client).isRestoring())) return;
      await Promise.all(notes.map(take));
      for (const id of [...this.#waiting]) await this.#start(id);
      hasMore = notes.length === NOTES_AT_ONCE && this.#waiting.size < RUNNING_MAX;
    }
  }

  /** Starts to free a collection's pages. Does not wait for the end, so that a large collection holds up no others. */
  async #start(id: string): Promise<void> {
    if (this.#running.size >= RUNNING_MAX) await Promise.race(this.#running);
    this.#waiting.delete(id);
    const running: Promise<unknown> = this.#free(id)
      .catch(ignoreOutage)
      .then((isDone) => isDone === true || this.#waiting.add(id), this.#onError)
      .then(() => this.#running.delete(running));
    this.#running.add(running);
  }

  async #free(id: string): Promise<boolean> {
    const { client } = this.#cluster;
    const record = await client.get(toBytes(ownerKeyOf(id)));
    if (record === undefined) return true;
    const evidence = await proveUnlinked(client, id, record.value);
    return evidence === undefined || freePages(client, id, record.version, evidence);
  }
}
