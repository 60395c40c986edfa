/**
 * Frees the pages of large collections whose key no longer links to them, after a delete, an overwrite or an expiry. Every gateway
 * sweeps, and writes only when it finds such pages.
 *
 * 1. A record names the owner of each collection. It is written with the link, and after it by an import.
 * 2. The head is deleted in a transaction that checks the owner's key and the record. From then on nothing can use the pages, or add one.
 * 3. Each further transaction checks that no import or restore has brought the head back. The last one deletes the record, so the next
 *    sweep completes one that was interrupted.
 * 4. Nothing is freed during a restore, nor by the first sweep that sees its record.
 * 5. Pages count against their quota. So in a cluster with quotas, those that this gateway has unlinked wait for no sweep.
 *
 * A sweep also deletes stored messages. Their partition stores those that reach it before its leader has learned of the finalize.
 *
 * State: the time of the next sweep, the ids of rule 5, and the highest version of a record that the last sweep saw in each partition.
 */
import type { Client, ScanResult } from '@kvorum/client';
import { transactionPartsOf } from '@kvorum/client/internal';
import type { GroupId, Version } from '@kvorum/common';
import { ATTACHMENT_ID_BYTES, hiddenKinds, linkOf } from '@kvorum/common/internal';
import { headKeyOf, ownerKeyOf, PAGE_BYTES } from '../data/pages.ts';
import { fromBytes, toBytes } from '../resp/reply.ts';
import type { OwnCluster } from './own-cluster.ts';
import { ignoreOutage } from './own-cluster.ts';

const PAUSE_MS_MIN = 5000;
/** The pause grows with the collections that are in use, so that checking them takes little of a node's time. */
const PAUSE_MS_PER_COLLECTION = 2;
/** Pages count against their quota until they are freed, so the pause passes this many times faster while one is nearly full. */
const HURRY_FACTOR = 10;
const RECORDS_AT_ONCE = 32;
const UNLINKED_MAX = 10_000;
/** One transaction frees pages up to this size. Each counts `PAGE_BYTES` more, which bounds their number. */
const FREED_BYTES_MAX = 512 * PAGE_BYTES;

type OwnerRecord = Pick<ScanResult, 'key' | 'value' | 'version'>;

export class Sweeper {
  readonly #cluster: OwnCluster;
  readonly #onError: (error: unknown) => void;
  /** When the last sweep ended; Infinity during a sweep. */
  #endedMs = performance.now();
  #pauseMs = PAUSE_MS_MIN;
  #seen = new Map<GroupId, Version>();
  readonly #unlinked: string[] = [];
  #isFreeing = false;

  constructor(cluster: OwnCluster, onError: (error: unknown) => void) {
    this.#cluster = cluster;
    this.#onError = onError;
  }

  /** Rule 5. The pages stay if their owner still links to them. */
  onUnlinked(id: string): void {
    if (this.#unlinked.length < UNLINKED_MAX) this.#unlinked.push(id);
  }

  tick(): void {
    if (!this.#isFreeing && this.#unlinked.length > 0) {
      this.#isFreeing = true;
      void this.#freeUnlinked()
        .catch(ignoreOutage)
        .catch(this.#onError)
        .then(() => (this.#isFreeing = false));
    }
    const pausedMs = (performance.now() - this.#endedMs) * (this.#cluster.hasFullQuota ? HURRY_FACTOR : 1);
    if (pausedMs < this.#pauseMs || !this.#cluster.isFinalized) return;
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

  /** Returns the number of collections that are in use. */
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
      if (id.length !== ATTACHMENT_ID_BYTES) return;
      const owner = await client.get(record.value);
      if (owner !== undefined && linkOf(owner.value) === id) kept += 1;
      else if (!(await (isRestoring ??= transactionPartsOf(client).isRestoring())))
        await free(client, id, record, owner?.version ?? 0);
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

  async #freeUnlinked(): Promise<void> {
    const { client } = this.#cluster;
    const visit = async (id: string): Promise<void> => {
      const key = toBytes(ownerKeyOf(id));
      const record = await client.get(key);
      if (record === undefined) return;
      const owner = await client.get(record.value);
      if (owner === undefined || linkOf(owner.value) !== id)
        await free(client, id, { key, value: record.value, version: record.version }, owner?.version ?? 0);
    };
    while (this.#unlinked.length > 0 && !(await transactionPartsOf(client).isRestoring()))
      await Promise.all(this.#unlinked.splice(0, RECORDS_AT_ONCE).map((id) => visit(id).catch(ignoreOutage)));
  }
}

async function free(client: Client, id: string, record: OwnerRecord, ownerVersion: Version): Promise<void> {
  const head = toBytes(headKeyOf(id));
  const isUnchanged = () => client.atomic().check(record.key, { version: record.version });
  if (!(await isUnchanged().check(record.value, { version: ownerVersion }).delete(head).commit()).applied) return;
  let [atomic, bytes] = [isUnchanged().check(head, { version: 0 }), 0];
  for await (const { key, value } of transactionPartsOf(client).scanGroup(head)) {
    atomic.delete(key);
    if ((bytes += PAGE_BYTES + (value?.length ?? 0)) < FREED_BYTES_MAX) continue;
    if (!(await atomic.commit()).applied) return;
    [atomic, bytes] = [isUnchanged().check(head, { version: 0 }), 0];
  }
  await atomic.delete(record.key).commit();
}
