/**
 * What a group still serves during an exclusive restore (rule 3 of restore-marker.ts in @kvorum/common): the steps of
 * the restore, and requests that neither show nor change the data of a backup. Stateless.
 */
import type { Command, GetBlock, Problem, Query, WatchTarget } from '@kvorum/common';
import { equalBytes, GetCursor } from '@kvorum/common';
import { isSaved } from '@kvorum/common/internal';
import type { RestoreTable } from './key-value/restore-table.ts';

export const RESTORE_UNFINISHED: Problem = {
  code: 'unavailable',
  message:
    'a restore is unfinished, so the cluster serves no keys; if it was interrupted, finish it with ' +
    '"kvorum client restore FILE" and the same backup, or delete its data with "kvorum client restore --abandon"',
};

/** These hold no data, or end what began before the restore. The command within an idempotent one is judged alone. */
const ALWAYS_SERVED: ReadonlySet<Command['type']> = new Set([
  'history-set',
  'record-backup',
  'index-register',
  'lease-renew',
  'lease-revoke',
  'finish',
  'resolve',
  'forget',
  'idempotent',
]);

export function mayRunInRestore(restore: RestoreTable, command: Command): boolean {
  if (ALWAYS_SERVED.has(command.type)) return true;
  if (command.type === 'delete-range' || command.type === 'fence') return !restore.isResumable;
  if (command.type === 'put' || command.type === 'delete') return !isSaved(command.key);
  if (command.type === 'cas-version')
    return !isSaved(command.key) || restore.operationOf(command.key, command.expectedVersion) !== 'compare';
  if (command.type !== 'atomic') return false;
  const [check] = command.checks;
  if (check === undefined) return command.operations.every(({ type }) => type === 'mark');
  return check.type === 'version' && restore.operationOf(check.key, check.version) === 'restore-key';
}

export function mayReadInRestore(query: Query | GetBlock): boolean {
  if (query.type === 'gets') {
    for (const get = new GetCursor(query); get.next();) if (!mayReadInRestore(get.decode())) return false;
    return true;
  }
  // A watch finds its starting point with an empty range, and its client's writes wait for that.
  if (query.type === 'scan' && query.end !== undefined && equalBytes(query.key, query.end)) return true;
  if (query.type === 'get' || query.type === 'scan') return !isSaved(query.key);
  return query.type === 'quota-use';
}

export function mayWatchInRestore(target: WatchTarget): boolean {
  if (target.type === 'key') return !isSaved(target.key);
  return target.type !== 'range' || !isSaved(target.start);
}
