/**
 * The source of the collections that the leaders have noted as unlinked, because their pages count against a quota.
 * Stateless: a note is deleted only when all its collections are settled, so it outlives a collector that fails.
 */
import { transactionPartsOf } from '@kvorum/client/internal';
import type { GroupId } from '@kvorum/common';
import { keysWith } from '@kvorum/common';
import { ATTACHMENT_ID_BYTES, UNLINKED_NOTES } from '@kvorum/common/internal';
import { ownerKeyOf } from '../../data/pages.ts';
import { fromBytes, toBytes } from '../../resp/reply.ts';
import { freeIfUnlinked } from './free-pages.ts';
import type { OwnCluster } from '../cluster/own-cluster.ts';
import type { Candidate, CandidateSource, Outcome, RestoreCheck } from './page-collector.ts';
import { Retainer } from './retainer.ts';
import type { Revisions } from '../cluster/revisions.ts';

const NOTES = keysWith(toBytes(UNLINKED_NOTES));

export class UnlinkedPages implements CandidateSource {
  /** A delete must make room within ten seconds, of which its note may take four. */
  readonly delayMsMax = 2500;
  readonly #cluster: OwnCluster;
  readonly #revisions: Revisions;

  constructor(cluster: OwnCluster, revisions: Revisions) {
    this.#cluster = cluster;
    this.#revisions = revisions;
  }

  pauseMs(): number {
    return this.#cluster.shape?.hasQuotas === true ? 0 : Infinity;
  }

  async *candidatesIn(group: GroupId): AsyncGenerator<Candidate> {
    const retainer = new Retainer(this.#cluster, this.#revisions, group);
    const partition = this.#cluster.partitionOf(group);
    for await (const { key } of transactionPartsOf(this.#cluster.client).scanIn(partition, NOTES, 'keys')) {
      const text = fromBytes(key);
      const unsettled = new Set<string>();
      for (let at = text.indexOf('}') + 1; at < text.length; at += ATTACHMENT_ID_BYTES)
        unsettled.add(text.slice(at, at + ATTACHMENT_ID_BYTES));
      for (const id of [...unsettled])
        yield { id, settle: (isRestoring) => this.#settle(id, key, unsettled, isRestoring, retainer) };
    }
  }

  async #settle(
    id: string,
    note: Uint8Array,
    unsettled: Set<string>,
    isRestoring: RestoreCheck,
    retainer: Retainer,
  ): Promise<Outcome> {
    const { client } = this.#cluster;
    const record = await client.get(toBytes(ownerKeyOf(id)));
    const outcome = record === undefined ? 'done' : await freeIfUnlinked(client, id, record, isRestoring, retainer);
    if (outcome === 'later') return outcome;
    unsettled.delete(id);
    if (unsettled.size === 0) await client.delete(note);
    return outcome;
  }
}
