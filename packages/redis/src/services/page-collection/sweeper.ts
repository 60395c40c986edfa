/**
 * The source that sweeps the owner records. It finds the large collections whose key no longer links to their pages,
 * after a delete, an overwrite or an expiry.
 *
 * 1. A record names the owner of each collection. It is written with the link, and after it by an import.
 * 2. The head is deleted in a transaction that checks the owner's key and the record. From then on nothing can use the
 *    pages, or add one.
 * 3. Each further transaction checks that no import or restore has brought the head back. The last one deletes the
 *    record, so the next sweep completes one that was interrupted.
 * 4. Nothing is freed by the first sweep that sees its record.
 * 5. If the key has a history, the transaction of rule 2 retains the pages instead (retainer.ts).
 *
 * A sweep also deletes stored messages. The data of earlier releases can have some.
 *
 * State: for each partition, the highest version of a record that its last sweep saw, and the partitions of the owners.
 */
import type { ScanResult } from '@kvorum/client';
import { transactionPartsOf } from '@kvorum/client/internal';
import type { GroupId, Version } from '@kvorum/common';
import { groupOfKey, keysWith } from '@kvorum/common';
import { ATTACHMENT_ID_BYTES, hiddenKinds } from '@kvorum/common/internal';
import { ALL_MESSAGES } from '../../data/names.ts';
import { fromBytes, toBytes } from '../../resp/reply.ts';
import { freeIfUnlinked } from './free-pages.ts';
import type { OwnCluster } from '../cluster/own-cluster.ts';
import type { Candidate, CandidateSource, Outcome, RestoreCheck } from './page-collector.ts';
import { Retainer } from './retainer.ts';
import type { Revisions } from '../cluster/revisions.ts';

const PAUSE_MS_MIN = 5000;
/** The pause between sweeps for each collection in use, so that checking them takes little of a node's time. */
const PAUSE_MS_PER_COLLECTION = 2;
/**
 * How many times faster the pause passes while a quota is nearly full, because a crash can lose a note of unlinked
 * pages.
 */
const HURRY_FACTOR = 10;
const RECORDS = keysWith(toBytes(hiddenKinds.owner));
const MESSAGES = keysWith(toBytes(ALL_MESSAGES));

export class Sweeper implements CandidateSource {
  readonly delayMsMax = 20_000;
  readonly #cluster: OwnCluster;
  readonly #revisions: Revisions;
  readonly #swept = new Map<GroupId, { readonly version: Version; readonly owners: ReadonlySet<GroupId> }>();

  constructor(cluster: OwnCluster, revisions: Revisions) {
    this.#cluster = cluster;
    this.#revisions = revisions;
  }

  pauseMs(inUse: number): number {
    return Math.max(PAUSE_MS_MIN, PAUSE_MS_PER_COLLECTION * inUse) / (this.#cluster.hasFullQuota ? HURRY_FACTOR : 1);
  }

  /** The partitions of the owners. A RENAME or a split may leave the pages in another partition than their key. */
  dependenciesOf(group: GroupId): Iterable<GroupId> {
    return this.#swept.get(group)?.owners ?? [];
  }

  async *candidatesIn(group: GroupId): AsyncGenerator<Candidate> {
    const { client } = this.#cluster;
    const parts = transactionPartsOf(client);
    const layout = this.#cluster.layout ?? (await client.ready());
    const partition = this.#cluster.partitionOf(group);
    const last = this.#swept.get(group);
    const swept = { version: 0, owners: new Set<GroupId>() };
    const retainer = new Retainer(this.#cluster, this.#revisions, group);
    for await (const { key, version, value = new Uint8Array() } of parts.scanIn(partition, RECORDS, 'values')) {
      swept.version = Math.max(swept.version, version);
      const owner = groupOfKey(layout, value);
      swept.owners.add(owner);
      const id = fromBytes(key).slice(hiddenKinds.owner.length);
      // The collector misses the changes of an owner until its partition is a dependency.
      if (last === undefined || version > last.version || !last.owners.has(owner)) yield { id, settle: () => 'later' };
      else yield { id, settle: (isRestoring) => this.#settle(id, { key, version, value }, isRestoring, retainer) };
    }
    this.#swept.set(group, swept);
    if (group !== groupOfKey(layout, toBytes(hiddenKinds.event))) return;
    for await (const { key } of parts.scanIn(partition, MESSAGES, 'keys')) await client.delete(key);
  }

  async #settle(
    id: string,
    record: Pick<ScanResult, 'key' | 'value' | 'version'>,
    isRestoring: RestoreCheck,
    retainer: Retainer,
  ): Promise<Outcome> {
    const { client } = this.#cluster;
    if (id.length === ATTACHMENT_ID_BYTES) return freeIfUnlinked(client, id, record, isRestoring, retainer);
    // A shorter id would name the pages of other collections too.
    if (id.length > ATTACHMENT_ID_BYTES) await client.delete(record.key);
    return 'done';
  }
}
