/**
 * Finds the pages that have no owner record, which no quota counts and no sweep visits. An import of release 0.4 writes the records last,
 * so an interrupted one leaves such pages, and any client of that release can write them.
 *
 * 1. Pages are left alone until a second search finds them. An import writes a link and its head just before the other pages.
 * 2. If the head names a key that links to it, the collection is in use, and gets its record.
 * 3. Otherwise the pages are freed, except during a restore.
 *
 * State: the time of the next search, and the ids that the last one found.
 */
import type { Client } from '@kvorum/client';
import { transactionPartsOf } from '@kvorum/client/internal';
import { keysWith } from '@kvorum/common';
import { attachmentIdOf, hiddenKinds } from '@kvorum/common/internal';
import { parseItems } from '../data/items.ts';
import { headKeyOf, ownerKeyOf } from '../data/pages.ts';
import { fromBytes, toBytes } from '../resp/reply.ts';
import { freePages, proveUnlinked } from './free-pages.ts';
import type { OwnCluster } from './own-cluster.ts';
import { ignoreOutage } from './own-cluster.ts';

const PAUSE_MS_MIN = 30_000;
/** The pause between searches for each collection that has an owner, because a search reads the first pages of all. */
const PAUSE_MS_PER_COLLECTION = 100;
/** The pages of one collection after which a search skips the rest. A new scan is then cheaper than reading on. */
const PAGES_BEFORE_SKIP = 100;
const IDS_AT_ONCE = 32;
const FOUND_MAX = 100_000;
/** The form of an id that is one routing tag. Any other id spreads its pages over partitions that lack the record. */
const VALID_ID = /^\{[^}]+\}$/;

export class OwnerlessPages {
  readonly #cluster: OwnCluster;
  readonly #onError: (error: unknown) => void;
  /** When the next search starts; Infinity during a search. */
  #dueMs = performance.now() + PAUSE_MS_MIN;
  #found = new Set<string>();

  constructor(cluster: OwnCluster, onError: (error: unknown) => void) {
    this.#cluster = cluster;
    this.#onError = onError;
  }

  tick(): void {
    if (performance.now() < this.#dueMs || !this.#cluster.hasHiddenKeys) return;
    this.#dueMs = Infinity;
    void this.search()
      .catch(ignoreOutage)
      .catch(this.#onError)
      .then((owned) => (this.#dueMs = performance.now() + PAUSE_MS_MIN + PAUSE_MS_PER_COLLECTION * (owned ?? 0)));
  }

  /** Searches once, and returns the number of collections that have a record. */
  async search(): Promise<number> {
    const { client } = this.#cluster;
    const found = new Set<string>();
    let isRestoring: Promise<boolean> | undefined;
    let owned = 0;
    const visit = async (id: string): Promise<void> => {
      if (VALID_ID.test(id) && (await client.get(toBytes(ownerKeyOf(id)))) !== undefined) owned += 1;
      else if (this.#found.has(id) && !(await (isRestoring ??= transactionPartsOf(client).isRestoring())))
        await adoptOrFree(client, id);
      else if (found.size < FOUND_MAX) found.add(id);
    };
    const ids: string[] = [];
    const visitAll = () => Promise.all(ids.splice(0).map((id) => visit(id).catch(ignoreOutage)));
    for await (const id of storedIds(client)) if (ids.push(id) === IDS_AT_ONCE) await visitAll();
    await visitAll();
    this.#found = found;
    return owned;
  }
}

async function* storedIds(client: Client): AsyncGenerator<string, void, undefined> {
  const { start, end: to } = keysWith(toBytes(hiddenKinds.attachment));
  let [last, pages] = ['', 0];
  for (let from: Uint8Array | undefined = start; from !== undefined;) {
    const keys = client.keys({ from, to });
    from = undefined;
    for await (const { key } of keys) {
      const id = attachmentIdOf(key);
      if (id === undefined) continue;
      pages = id === last ? pages + 1 : 1;
      if (pages === 1) yield (last = id);
      if (pages < PAGES_BEFORE_SKIP) continue;
      from = keysWith(toBytes(headKeyOf(id))).end;
      break;
    }
  }
}

async function adoptOrFree(client: Client, id: string): Promise<unknown> {
  const [key, record] = [toBytes(headKeyOf(id)), toBytes(ownerKeyOf(id))];
  if (!VALID_ID.test(id)) return client.deletePrefix(key);
  const head = await client.get(key);
  const version = head?.version ?? 0;
  const owner = toBytes((head && parseItems(fromBytes(head.value))?.[0]) ?? '');
  const evidence = await proveUnlinked(client, id, owner);
  if (evidence !== undefined) return freePages(client, id, 0, [...evidence, { key, version }]);
  return client.atomic().check(key, { version }).check(record, { version: 0 }).put(record, owner).commit();
}
