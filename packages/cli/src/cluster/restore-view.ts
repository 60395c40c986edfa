/**
 * An unfinished restore, as the groups report it.
 */
import type { RestoreStatus } from '@kvorum/client';
import type { GroupView } from '@kvorum/client/internal';
import { pluralize } from '@kvorum/common/internal';

/** Sums up the groups; undefined if none has a marker. */
export function viewRestore(groups: readonly GroupView[]): RestoreStatus | undefined {
  const markers = groups.flatMap(({ latest }) => latest?.restore ?? []);
  const [first] = markers;
  if (first === undefined) return undefined;
  const restored = markers.reduce((sum, marker) => sum + marker.restored, 0);
  return { ...first, restored, resumable: markers.every(({ resumable }) => resumable) };
}

/** The rows of `status` about it. */
export function restoreRows({ restored, keys, resumable, clusterId, madeMs, digest }: RestoreStatus): string[][] {
  const nextStep = resumable
    ? 'if it was interrupted, run "restore" again with the same backup'
    : 'too many keys have been deleted since to complete it';
  return [
    ['restore', `unfinished, ${restored} of ${pluralize(keys, 'key')} written; ${nextStep}`],
    ['backup', `of cluster ${clusterId}, taken ${new Date(madeMs).toJSON()}, SHA-256 ${digest}`],
  ];
}
