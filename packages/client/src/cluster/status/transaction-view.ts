/** Sums up what the nodes report about transactions across partitions. Stateless. */
import type { GroupId } from '@kvorum/common';
import type { TransactionAttempts } from '@kvorum/common/internal';
import { PARTS_HOME } from '@kvorum/common/internal';
import type { GroupView } from './group-views.ts';
import type { NodeAnswer } from './node-answer.ts';

export interface TransactionView {
  /** The total over the nodes that answer, each counted since its own start. */
  readonly attempts: TransactionAttempts;
  readonly intents: number;
  readonly commitRecords: number;
  readonly oldestIntent: OpenIntent | null;
}

export interface OpenIntent {
  readonly group: GroupId;
  readonly home: GroupId;
  readonly ageMs: number;
}

/** The age from which an intent counts as stuck. An election followed by a `resolve` takes less time. */
const STUCK_MS = 5000;
/** The same age for a part of a large transaction, which may last two minutes and then has to finish. */
const PART_STUCK_MS = 150_000;

export function viewTransactions(answers: readonly NodeAnswer[], groups: readonly GroupView[]): TransactionView {
  const latest = groups.flatMap((group) => group.latest ?? []);
  const [oldestIntent = null] = latest
    .flatMap(({ group, oldestIntentHome: home, oldestIntentAgeMs: ageMs = 0 }) =>
      home === undefined ? [] : { group, home, ageMs },
    )
    .sort((a, b) => b.ageMs - a.ageMs);
  const count = (outcome: keyof TransactionAttempts): number =>
    answers.reduce((sum, { status }) => sum + (status?.transactionAttempts?.[outcome] ?? 0), 0);
  return {
    attempts: {
      decided: count('decided'),
      conflict: count('conflict'),
      aborted: count('aborted'),
      unknown: count('unknown'),
    },
    intents: latest.reduce((sum, { intents = 0 }) => sum + intents, 0),
    commitRecords: latest.reduce((sum, { commitRecords = 0 }) => sum + commitRecords, 0),
    oldestIntent,
  };
}

/** Names the group that holds up the oldest intent. Returns undefined unless that intent is stuck. */
export function stuckIntentText({ oldestIntent }: TransactionView, groups: readonly GroupView[]): string | undefined {
  if (oldestIntent === null || oldestIntent.ageMs < STUCK_MS) return undefined;
  const { group, home, ageMs } = oldestIntent;
  const isDown = (id: GroupId): boolean => groups[id]?.state === 'no leader' || groups[id]?.state === 'no majority';
  if (home === PARTS_HOME && ageMs < PART_STUCK_MS && !isDown(home) && !isDown(group)) return undefined;
  const cause = isDown(home)
    ? `its home, group ${home}, is unavailable`
    : isDown(group)
      ? `group ${group} is unavailable`
      : `it waits for its home, group ${home}`;
  return `a transaction has locked keys of group ${group} for ${Math.floor(ageMs / 1000)} s: ${cause}`;
}
