/**
 * What a group answers to a request that was routed under another number of splits than its own. Stateless.
 */
import type { GroupId, OperationType, Problem } from '@kvorum/common';
import { mark } from '../../support/marks.ts';

/** These commands name intents and no keys. The commit records stay with the parent, and no intent survives a cut. */
const EXEMPT: ReadonlySet<OperationType | undefined> = new Set(['finish', 'resolve', 'forget']);

export function isExemptFromSplits(type: OperationType | undefined): boolean {
  return EXEMPT.has(type);
}

/** The problem of a request with these `splits`, at a group that has made its `own`. They must differ. */
export function problemOfOtherSplits(group: GroupId, splits: number, own: number): Problem {
  return splits < own ? hasSplitSince(group) : hasNotSplitYet(group);
}

/** The group has split since. Its splits never fall, so it will not serve such a request later either. */
function hasSplitSince(group: GroupId): Problem {
  mark('split-request-outdated');
  return { code: 'wrong-group', message: `group ${group} has split since the request was routed` };
}

export function hasNotSplitYet(group: GroupId): Problem {
  mark('split-request-early');
  return { code: 'busy', message: `group ${group} is about to split; retry later` };
}
