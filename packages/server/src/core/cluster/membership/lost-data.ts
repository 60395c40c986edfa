/**
 * The record of a node's lost durable state. Other nodes may rely on promises that it has forgotten, so it is a learner
 * in the groups of `learning` until it has caught up.
 */
import type { GroupId, Layout, NodeId } from '@kvorum/common';
import { METADATA_PROTOCOL, PARTITIONS_MAX } from '@kvorum/common';
import { hasRule } from '@kvorum/common/internal';
import type { ProtocolTable } from '../../replication/replication-protocol.ts';
import { readSealed, seal } from '../../storage/sealed-record.ts';
import type { NodeRecord, NodeRecords } from '../../storage/storage-ports.ts';
import { groupsOf, isReplacement } from './formation.ts';
import type { Identity } from './identity.ts';
import { identityRecord, readIdentity, readStoredLayout } from './identity.ts';

export interface LostData {
  readonly learning: readonly GroupId[];
  /** The number of WAL commits that the node no longer has, and that peers may have seen. */
  readonly commits: number;
}

const RECORD = 'lost-data';
const FORMAT = 1;

/**
 * Bounds on how stale a copy of the data can be: in starts behind the latest data, and in commits beyond those that
 * peers have reported.
 */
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

/**
 * The identity and the record to persist for a member that has lost all or the end of its log. `heard` is the commit
 * count that peers report.
 */
export function afterLoss(identity: Identity, layout: Layout, heard: number): { identity: Identity; lost: LostData } {
  // The same stale copy may be restored again. The peers' count shows how many losses there were, so each gets new
  // incarnations.
  const losses = 1 + Math.floor(heard / COMMITS_MAX);
  // Where replicas can move, the node may have voted in groups that this layout does not assign to it.
  const groups = hasRule(layout, 'changes') ? layout.groups : groupsOf(layout, identity.node);
  return {
    identity: { ...identity, incarnation: identity.incarnation + losses * STARTS_MAX },
    lost: { learning: groups.map(({ id }) => id), commits: heard + COMMITS_MAX },
  };
}

/**
 * Like `afterLoss`, for a member that erases its own current data. It knows its latest incarnation, so it skips none of
 * the limited supply.
 */
export function afterErasure(identity: Identity, layout: Layout, commits: number): ReturnType<typeof afterLoss> {
  return {
    identity: { ...identity, incarnation: identity.incarnation + 1 },
    lost: { learning: layout.groups.map(({ id }) => id), commits: commits + PENDING_COMMITS_MAX },
  };
}

/** The record to persist with a node's first layout. A replacement node is a learner in all its groups. */
export function lostBefore(layout: Layout, node: NodeId): LostData {
  return { learning: isReplacement(layout, node) ? groupsOf(layout, node).map(({ id }) => id) : [], commits: 0 };
}

/**
 * A data directory from before an upgrade cannot tell that replicas have moved since. Recovery covers all groups once
 * that is possible. Nor can a stale layout tell of a split, in whose groups the node may have voted too.
 */
export function learningUnder(layout: Layout, former: Layout, learning: readonly GroupId[]): readonly GroupId[] {
  const isUpgrade = !hasRule(former, 'changes') && hasRule(layout, 'changes');
  if (learning.length === 0) return learning;
  if (isUpgrade) return layout.groups.map(({ id }) => id);
  const children = layout.groups.slice(former.groups.length);
  return children.length === 0 ? learning : [...learning, ...children.map(({ id }) => id)];
}

/** The two records to persist in one write after a loss. */
export function recordsAfterLoss(identity: Identity, lost: LostData): readonly NodeRecord[] {
  return [identityRecord(identity), lostDataRecord(lost)];
}

/**
 * Returns the records to persist before a member starts without its corrupt log and state. Throws {@link Irreparable}
 * if it could never catch up.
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
  if (why !== undefined) throw new Irreparable(`${why}; ${withoutPeers(layout)}`);
  const after = afterLoss(identity, layout, readLostData(records).commits + heard);
  return recordsAfterLoss(after.identity, after.lost);
}

/** The node cannot recover its lost data from the other members. */
export class Irreparable extends Error {
  override readonly name = 'Irreparable';
}

/** The remedy for a damaged node that cannot fetch its data from its peers. */
export function withoutPeers({ groups }: Layout): string {
  return groups.every(({ protocol }) => protocol === METADATA_PROTOCOL)
    ? 'stop all servers, save what is readable with "kvorum server salvage DIR... --output FILE --allow-partial", and restore that file or a backup into a new cluster'
    : 'restore a backup into a new cluster';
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
