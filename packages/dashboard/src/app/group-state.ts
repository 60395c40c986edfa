import type { GroupView } from '../view/cluster-view.ts';

/** A leader that does not answer the serving node still has its followers, so its group serves. */
export function isServing({ state }: GroupView): boolean {
  return state === 'ok' || state === 'leader does not answer';
}

export function isUnderReplicated({ members, inSync }: GroupView): boolean {
  return inSync < members.length;
}

/** The page counts partitions, as the health sentence does, and shows the metadata group separately. */
export function splitGroups(groups: readonly GroupView[]): {
  readonly metadata: GroupView | undefined;
  readonly partitions: readonly GroupView[];
} {
  const [metadata, ...partitions] = groups;
  return { metadata, partitions };
}
