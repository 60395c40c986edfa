/**
 * Atomic commitment: a group applies an intent if and only if the transaction's coordinator partition has committed it.
 * An idle cluster has no open intent and no commit record.
 */
import type { GroupId, Version } from '@kvorum/common';
import type { IntentId } from '@kvorum/common/internal';
import { Complaints } from './complaints.ts';

export type IntentFate = 'open' | 'applied' | 'dropped';

/** The intents and commit decisions that result from a group's decided log. */
export interface GroupIntents {
  /** The fate of each of the group's own intents, by revision. */
  readonly fates: ReadonlyMap<Version, IntentFate>;
  /**
   * The other groups' intents that this group has committed as coordinator, and those whose commit records it still
   * has.
   */
  readonly commits: readonly IntentId[];
  readonly records: readonly IntentId[];
}

export function intentComplaints(groups: ReadonlyMap<GroupId, GroupIntents>): string[] {
  const complaints = new Complaints();
  const committed = new Set([...groups.values()].flatMap(({ commits }) => commits.map(nameOf)));
  for (const [group, { fates, records }] of groups) {
    for (const [revision, fate] of fates) {
      const name = nameOf({ group, revision });
      if (fate === 'open') complaints.add(() => `left behind: ${name}`);
      else if ((fate === 'applied') !== committed.has(name))
        complaints.add(() => `not atomic: ${name} was ${fate}, against the decision of its home`);
    }
    for (const record of records) complaints.add(() => `left behind: the commit record of ${nameOf(record)}`);
  }
  return complaints.list();
}

function nameOf({ group, revision }: IntentId): string {
  return `intent ${revision} of group ${group}`;
}
