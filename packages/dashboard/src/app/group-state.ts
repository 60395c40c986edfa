import type { GroupView } from '../view/cluster-view.ts';

/** A leader that does not answer the serving node still has its followers, so its group serves. */
export function isServing({ state }: GroupView): boolean {
  return state === 'ok' || state === 'leader does not answer';
}

export function isUnderReplicated({ members, inSync = members.length }: GroupView): boolean {
  return inSync < members.length;
}
