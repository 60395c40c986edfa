/**
 * Completes the backups of release 0.3, whose client knows no hidden keys. Stateless.
 *
 * That client reads each group of a cluster snapshot from the empty key on, and follows `next` until a page has none.
 * So the last page of the visible keys names the hidden keys as its `next`. Only a token without prefixes can read from
 * the empty key, and it may read the hidden keys too.
 */
import type { ScanQuery } from '@kvorum/common';
import { PAGE_KEYS_MAX } from '@kvorum/common';
import { isHidden, SAVED_HIDDEN_KEYS } from '@kvorum/common/internal';
import type { Waiter } from '../../replication/group-replica.ts';
import type { SnapshotRead } from './snapshot-host.ts';

/**
 * Whether the query is the first of a backup. Only a backup begins with a full page of values: a scan first asks for
 * 100 keys at most, and a count for no values.
 */
export function beginsBackup(query: SnapshotRead['query']): boolean {
  return isToEnd(query) && query.key.length === 0 && query.detail === 'values' && query.keysMax === PAGE_KEYS_MAX;
}

/** Returns what to read, and whom to answer, for a read of such a backup. */
export function withHiddenKeys(request: SnapshotRead, waiter: Waiter): [SnapshotRead, Waiter] {
  const { query } = request;
  if (!isToEnd(query)) return [request, waiter];
  if (isHidden(query.key)) return [{ ...request, query: { ...query, end: SAVED_HIDDEN_KEYS.end } }, waiter];
  const reply: Waiter['reply'] = (page) =>
    waiter.reply(page.type === 'page' ? { ...page, next: page.next ?? SAVED_HIDDEN_KEYS.start } : page);
  return [request, { reply, isAbandoned: () => waiter.isAbandoned?.() === true, budget: waiter.budget }];
}

function isToEnd(query: SnapshotRead['query']): query is ScanQuery {
  return query.type === 'scan' && query.end === undefined && !query.reverse;
}
