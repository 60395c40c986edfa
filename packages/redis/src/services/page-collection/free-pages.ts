/** The steps with which a gateway frees the pages of a collection. sweeper.ts has their rules. Stateless. */
import type { Client, ScanResult } from '@kvorum/client';
import { asStored, transactionPartsOf } from '@kvorum/client/internal';
import { defaultLimits } from '@kvorum/common';
import type { KeyVersion } from '@kvorum/common/internal';
import { keyOfId, keyValueProblem, linkOf, nameStartOf } from '@kvorum/common/internal';
import type { Outcome, RestoreCheck } from './page-collector.ts';
import type { Retainer } from './retainer.ts';

/** The keys that show, while they have these versions, that nothing links to the pages. */
type Evidence = readonly KeyVersion[];

/**
 * Returns the evidence that `owner` does not link to the pages; undefined if it does. Only a user's key can own any.
 */
export async function proveUnlinked(client: Client, id: string, owner: Uint8Array): Promise<Evidence | undefined> {
  if (keyValueProblem(owner, 0, defaultLimits) !== undefined || nameStartOf(owner) === undefined) return [];
  const found = await client.get(owner, asStored({}));
  return found && linkOf(found.value) === id
    ? undefined
    : [{ key: owner, version: found?.version ?? 0, unlinkedId: id }];
}

/** Retains or frees the pages of a collection unless the key that its owner record names links to them. */
export async function freeIfUnlinked(
  client: Client,
  id: string,
  record: Pick<ScanResult, 'value' | 'version'>,
  isRestoring: RestoreCheck,
  retainer: Retainer,
): Promise<Outcome> {
  const evidence = await proveUnlinked(client, id, record.value);
  if (evidence === undefined) return 'in-use';
  if (await isRestoring()) return 'later';
  const retained = await retainer.retain(id, record, evidence);
  if (retained !== undefined) return retained;
  const checked = { key: keyOfId('owner', id), version: record.version };
  return (await transactionPartsOf(client).pages.free(id, checked, evidence)) ? 'done' : 'later';
}
