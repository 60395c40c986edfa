/** Frees the pages of deleted collections without waiting for a gateway, before a purge or a restore. Stateless. */
import type { KeyRange } from '@kvorum/common';
import { bytesToMapKey, defaultLimits, equalBytes, keysWith, KvorumError, mapKeyToBytes } from '@kvorum/common';
import {
  attachmentIdOf,
  decodeRetention,
  hiddenKinds,
  keyOfId,
  keyValueProblem,
  linkOf,
  RETENTION_RECORDS,
} from '@kvorum/common/internal';
import type { ClientContext } from '../calls/context.ts';
import type { CallOptions } from '../calls/key-value.ts';
import { countKeys } from '../keys/reads/range-reads.ts';
import type { Scanned } from '../keys/reads/scan.ts';
import { PageStore } from './page-store.ts';
import { wholeScope } from '../calls/client-scope.ts';
import { Partition } from '../partitions/partition.ts';
import { writeEach } from '../calls/boundary/bounded-writer.ts';

const OWNER_RECORDS = keysWith(mapKeyToBytes(hiddenKinds.owner));
const CONCURRENCY = 64;
const ATTEMPTS_MAX = 8;

/** Frees the pages that once belonged to a key of the range, or to any key. */
export async function freeDeleted(context: ClientContext, options: CallOptions, range?: KeyRange): Promise<void> {
  const store = new PageStore(context, options);
  for (const partition of Partition.all(await context.ready(options))) {
    // A gateway may turn an owner record into a retention record meanwhile, so those come second.
    await settleAll(store, partition, OWNER_RECORDS, async (record) => {
      return !isIn(range, record.value) || freeIfUnlinked(store, partition, record);
    });
    await settleAll(store, partition, RETENTION_RECORDS, async (record) => {
      const retention = decodeRetention(record);
      return !isIn(range, retention.owner) || store.endRetention(retention);
    });
  }
}

/** Frees all pages if no database has a key. A restore that is going to be refused thus ends no retention. */
export async function freeDeletedIfEmpty(context: ClientContext, options: CallOptions): Promise<void> {
  const has = async (prefix: string) =>
    (await countKeys(wholeScope(context), { ...options, prefix: mapKeyToBytes(prefix) })) > 0;
  if ((await has(hiddenKinds.attachment)) && !(await has('')) && !(await has(hiddenKinds.named)))
    await freeDeleted(context, options);
}

type StoredRecord = Pick<Scanned, 'key' | 'version'> & { readonly value: Uint8Array };

/** Calls `settle` for each record, and again with the record's new state while it returns false. */
async function settleAll(
  store: PageStore,
  partition: Partition,
  range: KeyRange,
  settle: (record: StoredRecord) => Promise<boolean>,
): Promise<void> {
  async function settleOne({ key, version, value = new Uint8Array() }: Scanned): Promise<void> {
    let record = { key, version, value };
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
      if (await settle(record)) return;
      const found = await store.get(key);
      if (found === undefined) return;
      record = { key, ...found };
    }
    throw new KvorumError('conflict', 'a deleted Redis collection keeps changing');
  }
  await writeEach(store.scanIn(partition, range), CONCURRENCY, settleOne);
}

async function freeIfUnlinked(store: PageStore, partition: Partition, record: StoredRecord): Promise<boolean> {
  const { key, value: owner } = record;
  const id = attachmentIdOf(key);
  // Malformed records are left to the gateways.
  if (id === undefined || !equalBytes(key, keyOfId('owner', id))) return true;
  if (keyValueProblem(owner, 0, defaultLimits) !== undefined) return true;
  // A restore may write pages before their key.
  const isLinked = async () => linkOf((await store.get(owner))?.value ?? new Uint8Array()) === id;
  if ((await isLinked()) || (await store.isRestoring(partition))) return true;
  // Whatever links to the pages again writes their head. The owner may change too often for a check of its version.
  const head = keyOfId('attachment', id);
  const version = (await store.get(head))?.version ?? 0;
  return (await isLinked()) || store.free(id, record, [{ key: head, version }]);
}

function isIn(range: KeyRange | undefined, key: Uint8Array): boolean {
  if (range === undefined) return true;
  const name = bytesToMapKey(key);
  return name >= bytesToMapKey(range.start) && (range.end === undefined || name < bytesToMapKey(range.end));
}
