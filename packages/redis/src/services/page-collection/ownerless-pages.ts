/**
 * Finds the pages that have no owner record, which no quota counts and no sweep visits. An import of release 0.4 writes
 * the records last, so an interrupted one leaves such pages, and any client of that release can write them.
 *
 * 1. Pages are left alone until a second search finds them. An import writes a link and its head just before the other
 *    pages.
 * 2. If the head names a key that links to it, the collection is in use, and gets its record.
 * 3. Otherwise the pages are freed, unless they are retained or a restore is running.
 *
 * State: the ids that the last search of each partition found.
 */
import type { Client } from '@kvorum/client';
import type { Partition } from '@kvorum/client/internal';
import { transactionPartsOf } from '@kvorum/client/internal';
import type { GroupId, KeyRange } from '@kvorum/common';
import { keysWith } from '@kvorum/common';
import { attachmentIdOf, hiddenKinds, RETENTION_RECORDS, retentionKeyOf, shareOf } from '@kvorum/common/internal';
import { parseItems } from '../../data/items.ts';
import { headKeyOf, ownerKeyOf } from '../../data/pages.ts';
import { fromBytes, toBytes } from '../../resp/reply.ts';
import { proveUnlinked } from './free-pages.ts';
import type { OwnCluster } from '../cluster/own-cluster.ts';
import type { Candidate, CandidateSource, Outcome, RestoreCheck } from './page-collector.ts';

const PAUSE_MS_MIN = 30_000;
/** The pause between searches for each collection that has an owner, because a search reads the first pages of all. */
const PAUSE_MS_PER_COLLECTION = 100;
/**
 * The pages of one collection after which a search skips the rest. A new scan is then cheaper than reading on. Its
 * first reply has a partition's share of this many keys.
 */
const PAGES_BEFORE_SKIP = 100;
/** The most ids that a search remembers for one partition. */
const FOUND_MAX = 10_000;
const RECORDS = keysWith(toBytes(hiddenKinds.owner));
/** The form of an id that is one routing tag. Any other id spreads its pages over partitions that lack the record. */
const VALID_ID = /^\{[^}]+\}$/;

export class OwnerlessPages implements CandidateSource {
  readonly delayMsMax = PAUSE_MS_MIN;
  readonly #cluster: OwnCluster;
  readonly #found = new Map<GroupId, ReadonlySet<string>>();

  constructor(cluster: OwnCluster) {
    this.#cluster = cluster;
  }

  pauseMs(inUse: number): number {
    return PAUSE_MS_MIN + PAUSE_MS_PER_COLLECTION * inUse;
  }

  async *candidatesIn(group: GroupId): AsyncGenerator<Candidate> {
    const { client } = this.#cluster;
    const partition = this.#cluster.partitionOf(group);
    const hasRecord = recordFinder(client, partition, RECORDS);
    const isRetained = recordFinder(client, partition, RETENTION_RECORDS);
    const found = new Set<string>();
    for await (const id of storedIds(client, partition, shareOf(PAGES_BEFORE_SKIP, this.#cluster.groups.length))) {
      if (VALID_ID.test(id) && ((await hasRecord(id)) || (await isRetained(id)))) {
        yield { id, settle: () => 'in-use' };
        continue;
      }
      if (found.size < FOUND_MAX) found.add(id);
      if (this.#found.get(group)?.has(id) === true)
        yield { id, settle: (isRestoring) => settle(client, id, isRestoring) };
      else yield { id, settle: () => 'later' };
    }
    this.#found.set(group, found);
  }
}

/** Returns a test of whether an id has a record in the range. The ids must ascend, because one scan serves all. */
function recordFinder(client: Client, partition: Partition, range: KeyRange): (id: string) => Promise<boolean> {
  const records = transactionPartsOf(client).scanIn(partition, range, 'keys');
  let current = '';
  return async (id) => {
    const wanted = fromBytes(range.start) + id;
    while (current < wanted) {
      const next = await records.next();
      if (next.done === true) return false;
      current = fromBytes(next.value.key);
    }
    return current === wanted;
  };
}

async function* storedIds(
  client: Client,
  partition: Partition,
  pagesMax: number,
): AsyncGenerator<string, void, undefined> {
  const { start, end } = keysWith(toBytes(hiddenKinds.attachment));
  let [last, pages] = ['', 0];
  for (let from: Uint8Array | undefined = start; from !== undefined;) {
    const range: KeyRange = { start: from, end };
    const keys = transactionPartsOf(client).scanIn(partition, range, 'keys');
    from = undefined;
    for await (const { key } of keys) {
      const id = attachmentIdOf(key);
      if (id === undefined) continue;
      pages = id === last ? pages + 1 : 1;
      last = id;
      if (pages === 1) yield id;
      if (pages < pagesMax) continue;
      from = keysWith(toBytes(headKeyOf(id))).end;
      break;
    }
  }
}

async function settle(client: Client, id: string, isRestoring: RestoreCheck): Promise<Outcome> {
  if (!(await isRestoring())) await adoptOrFree(client, id);
  // The next search shows whether a write has interfered.
  return 'later';
}

async function adoptOrFree(client: Client, id: string): Promise<unknown> {
  const [key, record] = [toBytes(headKeyOf(id)), toBytes(ownerKeyOf(id))];
  if (!VALID_ID.test(id)) return client.deletePrefix(key);
  const head = await client.get(key);
  const version = head?.version ?? 0;
  const owner = toBytes((head && parseItems(fromBytes(head.value))?.[0]) ?? '');
  const evidence = await proveUnlinked(client, id, owner);
  if (evidence !== undefined) {
    const checks = [...evidence, { key, version }, { key: retentionKeyOf(id), version: 0 }];
    return transactionPartsOf(client).pages.free(id, { key: record, version: 0 }, checks);
  }
  return client.atomic().check(key, { version }).check(record, { version: 0 }).put(record, owner).commit();
}
