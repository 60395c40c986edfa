/**
 * Retains the pages of unlinked collections, so that a revert can bring them back. One retainer serves one visit of a
 * partition, and retained-pages.ts ends the retentions.
 *
 * One transaction moves the head to page 0, and replaces the owner record by a temporary _retention record_. Without a
 * head nothing can use or add a page, and without an owner record no quota counts the pages.
 *
 * State: the history's reach, which it reads once, and what it has retained. That alone stays within the limits.
 */
import { storedValueOf, transactionPartsOf } from '@kvorum/client/internal';
import type { GroupId, Versioned } from '@kvorum/common';
import { groupOfKey, NO_EXPIRY } from '@kvorum/common';
import type { HistoryReach, KeyVersion } from '@kvorum/common/internal';
import { encodeRetention, isHidden, keyOfId, linkOf, retainedHeadKeyOf, retentionKeyOf } from '@kvorum/common/internal';
import { parseItems } from '../../data/items.ts';
import { fromBytes } from '../../resp/reply.ts';
import type { OwnCluster } from '../cluster/own-cluster.ts';
import type { Outcome } from './page-collector.ts';
import { isRecorded, retainedCountMax } from './retained-pages.ts';
import type { Revisions } from '../cluster/revisions.ts';

export class Retainer {
  readonly #cluster: OwnCluster;
  readonly #revisions: Revisions;
  readonly #group: GroupId;
  #reach: Promise<HistoryReach> | undefined;
  #bytes = 0;
  #count = 0;

  constructor(cluster: OwnCluster, revisions: Revisions, group: GroupId) {
    this.#cluster = cluster;
    this.#revisions = revisions;
    this.#group = group;
  }

  /** Retains the pages of an owner record while the evidence holds. Returns undefined if they are to be freed. */
  async retain(id: string, record: Versioned, evidence: readonly KeyVersion[]): Promise<Outcome | undefined> {
    const { client } = this.#cluster;
    const owner = record.value;
    if (isHidden(owner)) return undefined;
    const limits = this.#revisions.historyLimitsOf(this.#group);
    if (limits === undefined) return 'later';
    if (limits.bytes === 0) return undefined;
    const parts = transactionPartsOf(client);
    this.#reach ??= parts.historyReach(this.#cluster.partitionOf(this.#group));
    const reach = await this.#reach;
    if (!isRecorded(reach, owner) || (await this.#isPurgedElsewhere(id, owner))) return undefined;

    const headKey = keyOfId('attachment', id);
    let head: Versioned | undefined;
    let bytes = 0;
    for await (const { key, version, value = new Uint8Array() } of parts.pages.pagesOf(id)) {
      if (key.length === headKey.length) head = { version, value };
      bytes += key.length + value.length;
      if (head === undefined || !this.#fits(bytes, limits.bytes)) return undefined;
    }
    if (head === undefined || parseItems(fromBytes(head.value))?.[0] !== fromBytes(owner)) return undefined;
    this.#bytes += bytes;
    this.#count += 1;

    const ownerKey = keyOfId('owner', id);
    const checks = [{ key: ownerKey, version: record.version }, { key: headKey, version: head.version }, ...evidence];
    const retention = encodeRetention({ timeMs: Math.max(Date.now(), reach.nowMs), bytes, owner });
    const isRetained = await parts.pages.commit(checks, [
      { type: 'delete', key: headKey },
      { type: 'delete', key: ownerKey },
      { type: 'put', key: retainedHeadKeyOf(id), value: head.value, expiry: NO_EXPIRY },
      { type: 'put', key: retentionKeyOf(id), value: retention, expiry: NO_EXPIRY },
    ]);
    if (!isRetained) return 'later';
    // A purge may have run since the first check, and found no retention record yet.
    if (await this.#isPurgedElsewhere(id, owner)) {
      const written = await parts.pages.get(retentionKeyOf(id));
      if (written !== undefined) await parts.pages.endRetention({ id, version: written.version });
    }
    return 'done';
  }

  /**
   * Whether the owner is in another partition, whose history no longer has the link. A purge cannot free such pages,
   * because their partition does not know that the key is deleted.
   */
  async #isPurgedElsewhere(id: string, owner: Uint8Array): Promise<boolean> {
    const { client } = this.#cluster;
    const layout = client.layout ?? (await client.ready());
    if (groupOfKey(layout, owner) === groupOfKey(layout, keyOfId('attachment', id))) return false;
    for await (const change of client.history({ key: owner })) {
      const values = [storedValueOf(change), change.previous && storedValueOf(change.previous)];
      if (values.some((link) => link !== undefined && linkOf(link) === id)) return false;
    }
    return true;
  }

  #fits(bytes: number, bytesMax: number): boolean {
    return this.#bytes + bytes <= bytesMax && this.#count < retainedCountMax(this.#cluster);
  }
}
