/**
 * What a node knows to have lost of its data: others may count on promises that it has forgotten. Until it has caught up with them, it is a
 * learner in these groups.
 */
import type { GroupId, Layout, NodeId } from '@kvorum/common';
import { PARTITIONS_MAX } from '@kvorum/common';
import type { ProtocolTable } from '../replication/replication-protocol.ts';
import { readSealed, seal } from '../storage/sealed-record.ts';
import type { NodeRecord, NodeRecords } from '../storage/storage-ports.ts';
import { supports } from '../versions/features.ts';
import { groupsOf, isReplacement } from './formation.ts';
import type { Identity } from './identity.ts';
import { identityRecord, readIdentity, readStoredLayout } from './identity.ts';

export interface LostData {
  readonly learning: readonly GroupId[];
  /** Commits that its log does not have, and others may have heard of. */
  readonly commits: number;
}

const RECORD = 'lost-data';
const FORMAT = 1;

/** An older copy may be so many starts behind the latest data, and so many commits behind what others have told of yet. */
const STARTS_MAX = 2 ** 14;
const COMMITS_MAX = 2 ** 30;
/** More than the commits that can be in flight. */
const PENDING_COMMITS_MAX = 2 ** 16;

export function readLostData(records: Pick<NodeRecords, 'read'>): LostData {
  const record = records.read(RECORD);
  if (record === undefined) return { learning: [], commits: 0 };
  return readSealed(record, 'the record of lost data', FORMAT, (reader) => ({
    learning: reader.list(PARTITIONS_MAX + 1, (r) => r.uint()),
    commits: reader.uint(),
  }));
}

export function lostDataRecord({ learning, commits }: LostData): NodeRecord {
  return { name: RECORD, value: seal(FORMAT, (writer) => writer.list(learning, (w, id) => w.uint(id)).uint(commits)) };
}

/** What a member is to write down that has lost its log, or commits after the first so many of it. `heard`: as others say. */
export function afterLoss(identity: Identity, layout: Layout, heard: number): { identity: Identity; lost: LostData } {
  // The same copy may take the place of the data again: what others have heard tells one time from the next.
  const losses = 1 + Math.floor(heard / COMMITS_MAX);
  // Where replicas can move, the node may have voted in groups that this layout does not assign to it.
  const groups = supports(layout, 'changes') ? layout.groups : groupsOf(layout, identity.node);
  return {
    identity: { ...identity, incarnation: identity.incarnation + losses * STARTS_MAX },
    lost: { learning: groups.map(({ id }) => id), commits: heard + COMMITS_MAX },
  };
}

/** The same for a member that erases its own latest data. It knows how far it has come, so it skips no incarnations, of which there are few. */
export function afterErasure(identity: Identity, layout: Layout, commits: number): ReturnType<typeof afterLoss> {
  return {
    identity: { ...identity, incarnation: identity.incarnation + 1 },
    lost: { learning: layout.groups.map(({ id }) => id), commits: commits + PENDING_COMMITS_MAX },
  };
}

/** What a node is to write down that a layout names for the first time: who takes another one's place has all to learn. */
export function lostBefore(layout: Layout, node: NodeId): LostData {
  return { learning: isReplacement(layout, node) ? groupsOf(layout, node).map(({ id }) => id) : [], commits: 0 };
}

/** A data directory from before an upgrade cannot tell that replicas have moved since. Recovery covers all groups once that is possible. */
export function learningUnder(layout: Layout, former: Layout, learning: readonly GroupId[]): readonly GroupId[] {
  const isUpgrade = !supports(former, 'changes') && supports(layout, 'changes');
  return isUpgrade && learning.length > 0 ? layout.groups.map(({ id }) => id) : learning;
}

/** Both at once. */
export function recordsAfterLoss(identity: Identity, lost: LostData): readonly NodeRecord[] {
  return [identityRecord(identity), lostDataRecord(lost)];
}

/**
 * What a member is to write down before it starts without its log and its state, which were damaged. Throws {@link Irreparable} if it
 * could never catch up.
 */
export function recordsToRepair(
  records: Pick<NodeRecords, 'read'>,
  protocols: ProtocolTable,
  heard = 0,
): readonly NodeRecord[] {
  const [identity, layout] = [readIdentity(records), readStoredLayout(records)];
  if (identity === undefined || layout === undefined)
    throw new Irreparable(
      'its records show no cluster membership. If it was a member, start it with an empty --data-dir and --replace NODE, such as n3',
    );
  const why = whyNoLearner(layout, identity.node, protocols);
  if (why !== undefined) throw new Irreparable(why);
  const after = afterLoss(identity, layout, readLostData(records).commits + heard);
  return recordsAfterLoss(after.identity, after.lost);
}

/** The others cannot help a node with what it has lost. */
export class Irreparable extends Error {
  override readonly name = 'Irreparable';
}

/** Why the node can never catch up; undefined if it can. */
export function whyNoLearner(layout: Layout, node: NodeId, protocols: ProtocolTable): string | undefined {
  for (const { id, members, protocol } of groupsOf(layout, node)) {
    if (protocols.get(protocol)?.hasLearners !== true) return `its groups run ${protocol}, which has no learners`;
    if (members.length < 3)
      return `group ${id} has ${members.length === 1 ? 'no other member' : 'only one other member'}`;
  }
  return undefined;
}
