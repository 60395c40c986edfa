/** The steps with which a gateway frees the pages of a collection. sweeper.ts has their rules. Stateless. */
import type { Client, ScanResult } from '@kvorum/client';
import { transactionPartsOf } from '@kvorum/client/internal';
import type { Version } from '@kvorum/common';
import { linkOf, nameStartOf } from '@kvorum/common/internal';
import { headKeyOf, ownerKeyOf, PAGE_BYTES } from '../data/pages.ts';
import { KEY_BYTES_MAX } from '../limits.ts';
import { toBytes } from '../resp/reply.ts';
import type { Outcome, RestoreCheck } from './page-collector.ts';

/** The size of the pages that one transaction frees. Each counts `PAGE_BYTES` more, which bounds their number. */
const FREED_BYTES_MAX = 512 * PAGE_BYTES;

/** The keys that show, while they have these versions, that nothing links to the pages. */
type Evidence = readonly Pick<ScanResult, 'key' | 'version'>[];

/** Returns the evidence that `owner` does not link to the pages; undefined if it does. Only a user's key can own any. */
export async function proveUnlinked(client: Client, id: string, owner: Uint8Array): Promise<Evidence | undefined> {
  if (owner.length === 0 || owner.length > KEY_BYTES_MAX || nameStartOf(owner) === undefined) return [];
  const found = await client.get(owner);
  return found && linkOf(found.value) === id ? undefined : [{ key: owner, version: found?.version ?? 0 }];
}

/** Frees the pages of a collection unless the key that its owner record names links to them. */
export async function freeIfUnlinked(
  client: Client,
  id: string,
  record: Pick<ScanResult, 'value' | 'version'>,
  isRestoring: RestoreCheck,
): Promise<Outcome> {
  const evidence = await proveUnlinked(client, id, record.value);
  if (evidence === undefined) return 'in-use';
  if (await isRestoring()) return 'later';
  return (await freePages(client, id, record.version, evidence)) ? 'done' : 'later';
}

/** Deletes the pages of a collection, by rules 2 and 3. Returns false if a write has interfered. */
export async function freePages(
  client: Client,
  id: string,
  recordVersion: Version,
  evidence: Evidence,
): Promise<boolean> {
  const [head, record] = [toBytes(headKeyOf(id)), toBytes(ownerKeyOf(id))];
  const isUnchanged = () => client.atomic().check(record, { version: recordVersion });
  const isUnlinked = evidence.reduce((checks, { key, version }) => checks.check(key, { version }), isUnchanged());
  if (!(await isUnlinked.delete(head).commit()).applied) return false;
  let [atomic, bytes] = [isUnchanged().check(head, { version: 0 }), 0];
  for await (const { key, value } of transactionPartsOf(client).scanGroup(head)) {
    atomic.delete(key);
    if ((bytes += PAGE_BYTES + (value?.length ?? 0)) < FREED_BYTES_MAX) continue;
    if (!(await atomic.commit()).applied) return false;
    [atomic, bytes] = [isUnchanged().check(head, { version: 0 }), 0];
  }
  return (await atomic.delete(record).commit()).applied;
}
