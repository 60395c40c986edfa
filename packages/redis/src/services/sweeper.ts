/**
 * Frees the pages of large collections whose key no longer links to them, after a delete, an overwrite or an expiry. Every gateway
 * sweeps, and writes only when it finds such pages.
 *
 * 1. A record names the owner of each collection. It is written with the link, and after it by an import.
 * 2. The head is deleted in a transaction that checks the owner's key and the record. From then on nothing can use the pages, or add one.
 * 3. Each further transaction checks that no import or restore has brought the head back. The last one deletes the record, so the next
 *    sweep completes one that was interrupted.
 * 4. Nothing is freed during a restore, nor by the first sweep that sees its record.
 *
 * A sweep also deletes stored messages. Their partition stores those that reach it before its leader has learned of the finalize.
 *
 * State: the time of the next sweep, and the highest version of a record that the last sweep saw in each partition.
 */
import type { ScanResult } from '@kvorum/client';
import { transactionPartsOf } from '@kvorum/client/internal';
import type { GroupId, Version } from '@kvorum/common';
import { ATTACHMENT_ID_BYTES, hiddenKinds } from '@kvorum/common/internal';
import { fromBytes, toBytes } from '../resp/reply.ts';
import { freePages, proveUnlinked } from './free-pages.ts';
import type { OwnCluster } from './own-cluster.ts';
import { ignoreOutage } from './own-cluster.ts';

const PAUSE_MS_MIN = 5000;
/** The pause between sweeps for each collection in use, so that checking them takes little of a node's time. */
const PAUSE_MS_PER_COLLECTION = 2;
/** How many times faster the pause passes while a quota is nearly full, because a crash can lose a note of unlinked pages. */
const HURRY_FACTOR = 10;
const RECORDS_AT_ONCE = 32;

export class Sweeper {
  readonly #cluster: OwnCluster;
  readonly #onError: (error: unknown) => void;
  /** When the last sweep ended; Infinity during a sweep. */
  #endedMs = performance.now();
  #pauseMs = PAUSE_MS_MIN;
  #seen = new Map<GroupId, Version>();

  constructor(cluster: OwnCluster, onError: (error: unknown) => void) {
    this.#cluster = cluster;
    this.#onError = onError;
  }

  tick(): void {
    const pausedMs = (performance.now() - this.#endedMs) * (this.#cluster.hasFullQuota ? HURRY_FACTOR : 1);
    if (pausedMs < this.#pauseMs || !this.#cluster.hasHiddenKeys) return;
    this.#endedMs = Infinity;
    void this.sweep()
      .catch(ignoreOutage)
      .catch(this.#onError)
      .then((kept) => {
        // The jitter keeps the gateways from freeing the same pages at once.
        this.#pauseMs = Math.max(PAUSE_MS_MIN, PAUSE_MS_PER_COLLECTION * (kept ?? 0)) * (1 + Math.random());
        this.#endedMs = performance.now();
      });
  }

  /** Sweeps once, and returns the number of collections that are in use. */
  async sweep(): Promise<number> {
    const { client } = this.#cluster;
    const seen = new Map<GroupId, Version>();
    let isRestoring: Promise<boolean> | undefined;
    let kept = 0;
    const visit = async (record: ScanResult): Promise<void> => {
      const { group } = record.served;
      seen.set(group, Math.max(seen.get(group) ?? 0, record.version));
      if (record.version > (this.#seen.get(group) ?? 0)) return;
      const id = fromBytes(record.key).slice(hiddenKinds.owner.length);
      // A shorter id would name the pages of other collections too.
      if (id.length < ATTACHMENT_ID_BYTES) return;
      if (id.length > ATTACHMENT_ID_BYTES) return void (await client.delete(record.key));
      const evidence = await proveUnlinked(client, id, record.value);
      if (evidence === undefined) kept += 1;
      else if (!(await (isRestoring ??= transactionPartsOf(client).isRestoring())))
        await freePages(client, id, record.version, evidence);
    };
    const records: ScanResult[] = [];
    const visitAll = () => Promise.all(records.splice(0).map((record) => visit(record).catch(ignoreOutage)));
    for await (const record of client.scan({ prefix: toBytes(hiddenKinds.owner) }))
      if (records.push(record) === RECORDS_AT_ONCE) await visitAll();
    await visitAll();
    this.#seen = seen;
    for await (const { key } of client.keys({ prefix: toBytes(hiddenKinds.event) })) await client.delete(key);
    return kept;
  }
}
