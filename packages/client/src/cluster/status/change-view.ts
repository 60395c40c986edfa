/** What the command line and the dashboard say about changes of the cluster. Pure functions. */
import type { GroupId, Layout } from '@kvorum/common';
import { pluralize, showSize } from '@kvorum/common/internal';
import type { ChangeProgress, SplitProgress } from '../cluster.ts';

/** Describes a change that is in progress. @internal */
export function changeText({ moves, split }: ChangeProgress): string {
  return split === undefined ? `in progress, ${pluralize(moves.length, 'move')} left` : splitProgressText(split);
}

/** @internal */
export function splitProgressText(split: SplitProgress): string {
  if (split.stage === 'cutting') return `splitting into ${split.to} partitions, ${split.serving} of them serve`;
  const copied = `${showSize(split.copiedBytes)} of ${showSize(split.totalBytes)} copied`;
  return `preparing a split into ${split.to} partitions, ${copied}`;
}

export function blockedChangeText({ blockedBy }: ChangeProgress): string | undefined {
  return blockedBy === undefined ? undefined : `the change is blocked: ${blockedBy}`;
}

/** The groups that `recover` has restarted. */
export function recoveredGroups({ groups }: Layout): GroupId[] {
  return groups.flatMap(({ id, recovery }) => (recovery === undefined ? [] : id));
}

/** @internal */
export function recoveredText(groups: readonly GroupId[]): string {
  return `${groups.length === 1 ? 'group' : 'groups'} ${groups.join(' ')}; writes before the recovery may have been lost`;
}
