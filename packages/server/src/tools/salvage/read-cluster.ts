/**
 * Assembles a cluster's data from the replicas of its survivors. Stateless.
 *
 * Invariant: every key of a chosen replica has been read once. Transactions and collections span groups, so a replica
 * could not be exchanged for another once the backup has begun.
 */
import type { GroupId, GroupLayout, Layout } from '@kvorum/common';
import { bytesToMapKey, METADATA_GROUP } from '@kvorum/common';
import type { TokenSet } from '@kvorum/common/internal';
import { ancestorOf, countsOf, firstSplitsOf, linkOf } from '@kvorum/common/internal';
import { appliedTable } from '../../core/node/access/replicated-table.ts';
import { storedLayout } from '../../core/layout/replicated-layout.ts';
import type { Damage } from './damage.ts';
import type { Pace } from './pace.ts';
import { inPages } from './pace.ts';
import { Refusal } from './refusal.ts';
import { replay } from './replay.ts';
import { ReplayedGroup } from './replayed-group.ts';
import type { Replica } from './replicas.ts';
import { areComplete, caughtUp, newestOf } from './replicas.ts';
import type { Survivor } from './survivor.ts';

export interface ClusterData {
  readonly layout: Layout;
  /** Undefined if the metadata group has no usable replica. */
  readonly metadata: { readonly tokens: TokenSet | undefined; readonly isComplete: boolean } | undefined;
  /** The data groups that have a usable replica. */
  readonly groups: ReadonlyMap<GroupId, ReplayedGroup>;
  /** The damaged replicas that may have later writes than the replica from which their data group was taken. */
  readonly passedOver: readonly Pick<Replica, 'group' | 'directory'>[];
  /** The keys that have a link as their value, or get one from an intent, with one character per byte. */
  readonly links: ReadonlySet<string>;
}

export async function readCluster(
  survivors: readonly Survivor[],
  damage: Damage,
  pace: Pace,
  allowPartial: boolean,
): Promise<ClusterData> {
  const all = survivors.flatMap(({ replicas }) => replicas);
  const passedOver: Pick<Replica, 'group' | 'directory'>[] = [];

  /** Tries the group's states, newest first, until `read` meets no corruption. Each gets the newest log if it fits. */
  async function readNewest<Result>(
    group: GroupLayout,
    candidates: readonly Replica[],
    read: (replica: Replica, isComplete: boolean) => Result | Promise<Result>,
  ): Promise<Result | undefined> {
    const replicas = candidates.filter((replica) => replica.group === group.id);
    const newest = newestOf(group, replicas);
    if (newest === undefined) return undefined;
    let left = replicas;
    for (;;) {
      const next = newestOf(group, left);
      if (next === undefined) return undefined;
      const current = next === newest ? next : caughtUp(group, next, newest);
      const isComplete = areComplete(group, current === undefined ? left : replicas);
      const result = await damage.unlessCorrupt(next.directory, () => read(current ?? next, isComplete));
      if (result !== undefined) {
        if (current === undefined && !isComplete && group.id !== METADATA_GROUP)
          passedOver.push({ group: group.id, directory: newest.directory });
        return result;
      }
      left = left.filter((replica) => replica !== next);
    }
  }

  const cached = newestLayout(survivors, damage);
  const metadata = await readNewest(
    cached.groups[METADATA_GROUP] as GroupLayout,
    all.filter(isWhole),
    (replica, isComplete) => {
      const { state } = replay(replica);
      return { layout: storedLayout(state), tokens: appliedTable(state), isComplete };
    },
  );
  const layout = metadata?.layout !== undefined && metadata.layout.epoch > cached.epoch ? metadata.layout : cached;
  const partitions = layout.groups.filter(({ id }) => id !== METADATA_GROUP);
  const groups = new Map<GroupId, ReplayedGroup>();
  const links = new Set<string>();
  for (const group of partitions) {
    const check = async (replayed: ReplayedGroup): Promise<ReplayedGroup> => {
      await findLinks(replayed, links, (keys) =>
        pace(`checking group ${group.id} of ${partitions.length}: ${keys} keys`),
      );
      // Corrupt marks must disqualify the replica now, because the backup is written from the chosen one.
      for (const { records } of replayed.marks()) await pace(`checking ${records.length} marks of group ${group.id}`);
      return replayed;
    };
    const wanted = { group: group.id, layout };
    const sources = sourcesOf(layout, group, all);
    let chosen: ReplayedGroup | undefined;
    for (const { source, replicas, canBeComplete } of sources)
      chosen ??= await readNewest(source, replicas.filter(isWhole), (replica, isComplete) =>
        check(new ReplayedGroup(replica, wanted, isComplete && canBeComplete ? 'complete' : 'intact')),
      );
    for (const { source, replicas } of allowPartial ? sources : [])
      chosen ??= await readNewest(source, replicas, (replica) => check(new ReplayedGroup(replica, wanted, 'damaged')));
    if (chosen !== undefined) groups.set(group.id, chosen);
  }
  return { layout, metadata, groups, passedOver, links };
}

function isWhole({ isFragment }: Replica): boolean {
  return !isFragment;
}

/** A group whose replicas can supply the keys of another, or its own. */
interface Source {
  readonly source: GroupLayout;
  readonly replicas: readonly Replica[];
  /** Whether the wanted group has acknowledged no write that a complete replica of the source lacks. */
  readonly canBeComplete: boolean;
}

/**
 * The group itself, and then its ancestors with their replicas from before its cut, nearest first. A child can have
 * acknowledged a write only if a quorum of its first members has stored that cut.
 */
function sourcesOf(layout: Layout, group: GroupLayout, all: readonly Replica[]): Source[] {
  const counts = countsOf(layout);
  const sources: Source[] = [{ source: group, replicas: all, canBeComplete: true }];
  const isUnused = group.configuration === 1 && !all.some((replica) => replica.group === group.id);
  for (let splits = firstSplitsOf(counts, group.id) - 1; splits >= 0;) {
    const ancestor = ancestorOf(counts, group.id, splits);
    const replicas = all.filter((replica) => replica.group === ancestor && replica.splits <= splits);
    const isParent = sources.length === 1;
    sources.push({ source: layout.groups[ancestor] as GroupLayout, replicas, canBeComplete: isUnused && isParent });
    splits = firstSplitsOf(counts, ancestor) - 1;
  }
  return sources;
}

async function findLinks(
  group: ReplayedGroup,
  links: Set<string>,
  onPage: (keys: number) => Promise<void>,
): Promise<void> {
  let keys = 0;
  for (const page of inPages(group.entries())) {
    for (const { key, value } of page) if (linkOf(value) !== undefined) links.add(bytesToMapKey(key));
    keys += page.length;
    await onPage(keys);
  }
  for (const { key, record } of group.tables.intents.flatMap(({ writes }) => writes)) {
    // A touch has no value, and can revive a link whose TTL has run out.
    const value = record?.value.length === 0 ? group.tables.keys.get(key)?.value : record?.value;
    if (value !== undefined && linkOf(value) !== undefined) links.add(bytesToMapKey(key));
  }
}

/** Throws Refusal unless the survivors belong to one cluster. */
function newestLayout(survivors: readonly Survivor[], damage: Damage): Layout {
  const members = survivors.flatMap(({ directory, layout }) => (layout === undefined ? [] : { directory, layout }));
  const [newest] = members.map(({ layout }) => layout).sort((a, b) => b.epoch - a.epoch);
  if (newest === undefined) {
    const problem = 'no directory has the intact records of a cluster member';
    throw new Refusal([problem, ...damage.findings, 'add the directory of another node'].join('; '));
  }
  if (members.some(({ layout }) => layout.clusterId !== newest.clusterId)) {
    const list = members.map(({ directory, layout }) => `${directory} to ${layout.clusterId}`).join(', ');
    throw new Refusal(`the directories belong to different clusters: ${list}; name those of one cluster`);
  }
  return newest;
}
