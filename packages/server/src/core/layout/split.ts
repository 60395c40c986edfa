/**
 * The life of a split in the layout. Stateless; only `beginSplit` changes the epoch. See docs/internals/splits.md.
 *
 * 1. `goal.partitions` asks the replicas to prepare. The split can still be cancelled.
 * 2. The commit adds the children, once every live member and a majority of each group are ready.
 * 3. The goal becomes a rebalance, once every partition has a leader that has made its cut.
 *
 * Invariant: no replica of a parent or its children moves until all of them have had a leader after the cut, so a child
 * begins on its parent's members.
 */
import type { GroupId, GroupLayout, Layout, NodeId } from '@kvorum/common';
import { METADATA_GROUP, nodeName, PARTITIONS_MAX } from '@kvorum/common';
import type { Counts } from '@kvorum/common/internal';
import {
  countsOf,
  heirsOf,
  pluralize,
  showSize,
  SPLIT_FACTOR_MAX,
  splitBytes,
  splitsOf,
} from '@kvorum/common/internal';
import { hasQuorum, without } from './moves.ts';
import type { ChangeOutcome, Refused } from './refusal.ts';
import { refuse } from './refusal.ts';
import { nextEpoch } from './roster.ts';

/** What the nodes have reported about the split under the current layout. */
export interface SplitView {
  /** Whether the node answers the coordinator. */
  isLive(node: NodeId): boolean;
  /** Whether the node's replica has its shadows, and nothing in progress that a cut must not interrupt. */
  isReady(node: NodeId, group: GroupId): boolean;
  /** Whether the group has a leader that has made all the cuts of the layout. */
  isLed(group: GroupId): boolean;
}

/** What a node's status says about splits. */
export interface SplitFacts {
  readonly node: NodeId;
  /** The disk space that the node's shadows would take, as in `splitBytes`. */
  readonly bytes: number;
  readonly commonBytes: number;
  readonly spareBytes: number;
  /** Whether one of its replicas has the marker of an unfinished restore. */
  readonly isRestoring: boolean;
  /** The counts after the last cut in its states and logs. Empty if there is none. */
  readonly loggedCounts: Counts;
}

const MAKE_SPACE = 'free some space there or add nodes, and repeat the command';
/** Keeps a refusal within its size on the wire. */
const SHORTAGES_MAX = 10;

export function beginSplit(
  layout: Layout,
  count: number,
  isFull: (node: NodeId) => boolean,
  facts: readonly SplitFacts[],
): ChangeOutcome {
  const refused =
    refuseCount(layout.groups.length - 1, count) ??
    refuseNow(layout, isFull) ??
    refuseRestore(facts) ??
    refuseShortDisks(layout, count, facts);
  if (refused !== undefined) return refused;
  return { layout: nextEpoch(layout, { ...without(layout, 'failure'), goal: { rebalance: true, partitions: count } }) };
}

/** Refuses a change that cannot run beside a split. */
export function refuseDuringSplit(layout: Layout): Refused | undefined {
  const count = layout.goal?.partitions;
  if (count === undefined) return undefined;
  return refuse(
    hasCommittedSplit(layout)
      ? `the split into ${count} partitions has committed, and cannot be stopped; wait until "kvorum cluster status" shows that it is complete`
      : `a split into ${count} partitions is in progress; wait for its end, or stop it with "kvorum cluster cancel"`,
  );
}

/** Whether the goal names a split that only goes forward. */
export function hasCommittedSplit({ goal, groups }: Layout): boolean {
  return goal?.partitions === groups.length - 1;
}

/** The step that the reports allow, if any. The goal must name a split. */
export function dueSplitStep(layout: Layout, view: SplitView): 'commit' | 'finish' | undefined {
  const partitions = layout.groups.filter(({ id }) => id !== METADATA_GROUP);
  if (hasCommittedSplit(layout)) return partitions.every(({ id }) => view.isLed(id)) ? 'finish' : undefined;
  const isPrepared = ({ id, members }: GroupLayout): boolean =>
    hasQuorum(members, (node) => !view.isLive(node)) &&
    members.every((node) => !view.isLive(node) || view.isReady(node, id));
  return partitions.every(isPrepared) ? 'commit' : undefined;
}

/** The partitions of a committed split that must not move yet, because one of their parent's heirs has no leader. */
export function pinnedGroups(layout: Layout, view: Pick<SplitView, 'isLed'>): GroupId[] {
  const counts = countsOf(layout);
  const splits = splitsOf(layout) - 1;
  return Array.from({ length: counts[splits] as number }, (_, at) => heirsOf(counts, { group: at + 1, splits }))
    .filter((heirs) => !heirs.every((heir) => view.isLed(heir)))
    .flat();
}

/** Whether `counts` are the `former` ones, after any number of further splits. */
export function continuesCounts(counts: Counts, former: Counts): boolean {
  return former.every((count, splits) => count === counts[splits]);
}

/** Whether the layout has the partitions of the former one, after any number of further splits. */
export function keepsSplits(layout: Layout, former: Layout): boolean {
  return continuesCounts(countsOf(layout), countsOf(former));
}

function refuseCount(present: number, count: number): Refused | undefined {
  const now = `the cluster has ${pluralize(present, 'partition')}`;
  if (count < present) {
    return refuse(
      `${now}, and partitions never merge; to have ${count}, restore a backup into a new cluster with "--partitions ${count}"`,
    );
  }
  const largest = present * Math.min(SPLIT_FACTOR_MAX, Math.floor(PARTITIONS_MAX / present));
  if (largest === present)
    return refuse(`${now}, and a split would exceed the limit of ${PARTITIONS_MAX}; add nodes to grow the cluster`);
  if (count > PARTITIONS_MAX)
    return refuse(
      `a cluster has at most ${PARTITIONS_MAX} partitions; choose a multiple of ${present} up to ${largest}`,
    );
  if (count > present * SPLIT_FACTOR_MAX) {
    return refuse(
      `${now}, and one split multiplies them by at most ${SPLIT_FACTOR_MAX}; choose up to ${largest}, and split again afterwards`,
    );
  }
  if (count % present === 0) return undefined;
  const below = count - (count % present);
  const nearest = [below, below + present].filter((each) => each > present && each <= largest);
  return refuse(`${now}, and a split multiplies them by a whole number; choose ${nearest.join(' or ')}`);
}

function refuseNow(layout: Layout, isFull: (node: NodeId) => boolean): Refused | undefined {
  if (layout.goal !== undefined || layout.groups.some(({ move }) => move !== undefined)) {
    return refuse(
      'another change is in progress; wait until "kvorum cluster status" shows its end, or stop it with "kvorum cluster cancel"',
    );
  }
  const full = layout.nodes.find(({ id }) => isFull(id) && hostsPartition(layout, id));
  return full && refuse(lacksSpace(full.id));
}

function refuseRestore(facts: readonly SplitFacts[]): Refused | undefined {
  if (!facts.some(({ isRestoring }) => isRestoring)) return undefined;
  return refuse('a restore is unfinished; finish or abandon it as "kvorum cluster status" says, and then split');
}

function refuseShortDisks(layout: Layout, count: number, facts: readonly SplitFacts[]): Refused | undefined {
  const factor = count / (layout.groups.length - 1);
  const shortages = facts
    .map((each) => ({ ...each, neededBytes: splitBytes(each, factor) }))
    .filter(({ node, neededBytes, spareBytes }) => neededBytes > spareBytes && hostsPartition(layout, node))
    .sort((a, b) => a.node - b.node)
    .slice(0, SHORTAGES_MAX)
    .map(
      ({ node, neededBytes, spareBytes }) =>
        `${nodeName(node)} needs ${showSize(neededBytes)} and can spare ${showSize(spareBytes)}`,
    );
  if (shortages.length === 0) return undefined;
  return refuse(
    `a split needs disk space for a second copy of each node's data, but ${shortages.join(', ')}; ${MAKE_SPACE}`,
  );
}

export function hostsPartition({ groups }: Layout, node: NodeId): boolean {
  return groups.some(({ id, members }) => id !== METADATA_GROUP && members.includes(node));
}

export function lacksSpace(node: NodeId): string {
  return `the disk of ${nodeName(node)} has no space for the second copy of its data that a split needs; ${MAKE_SPACE}`;
}
