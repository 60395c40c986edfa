/**
 * The changes that an operator can ask of a cluster, and their encoding. Stateless.
 *
 * Invariant: a change's index in `changeKinds` is its tag on the wire, so new changes are appended.
 */
import type { Reader, Writer } from '../encoding/codec.ts';
import type { Address, GroupId, NodeId } from '../ids.ts';
import { readKind } from '../encoding/fields.ts';
import { readAddress, writeAddress } from '../layout/layout-codec.ts';
import { NODES_MAX, PARTITIONS_MAX } from '../settings/limits.ts';
import type { Layout, Quota } from '../layout/layout.ts';
import { readSingleLeader, writeSingleLeader } from '../layout/leader-order.ts';
import { readQuotas, writeQuotas } from '../layout/quotas.ts';

/** @internal */
export type ClusterChange =
  /** Makes members of the spares at these addresses, and rebalances. */
  | { readonly type: 'add'; readonly addresses: readonly Address[] }
  /** Moves the replicas off these nodes, then removes the nodes. */
  | { readonly type: 'drain'; readonly nodes: readonly NodeId[] }
  | { readonly type: 'rebalance' }
  | { readonly type: 'replication'; readonly factor: number }
  /** Splits the partitions until there are this many. */
  | { readonly type: 'partitions'; readonly count: number }
  /** Stops the change in progress. Completed moves stay. */
  | { readonly type: 'cancel' }
  /** Replaces the quotas of these prefixes. */
  | { readonly type: 'quotas'; readonly quotas: readonly Quota[] }
  /** Replaces the layout's `singleLeader`. Without one, the leaders are spread evenly. */
  | { readonly type: 'leaders'; readonly singleLeader: Layout['singleLeader'] }
  /** Abandons the lost nodes, and restarts each group that has no quorum from one survivor's log. */
  | {
      readonly type: 'recover';
      /** The epoch of the layout that the operator confirmed the recovery for. */
      readonly epoch: number;
      readonly lost: readonly NodeId[];
      /** The highest revision that any survivor has reached in any group. */
      readonly revision: number;
      readonly groups: readonly GroupRestart[];
    };

interface GroupRestart {
  readonly group: GroupId;
  /** The members after the recovery. The first one supplies the log. */
  readonly members: readonly NodeId[];
  /** The members that answer but cannot vote, because they have lost durable state. */
  readonly learners?: readonly NodeId[];
}

const changeKinds = [
  'add',
  'drain',
  'rebalance',
  'replication',
  'cancel',
  'recover',
  'quotas',
  'leaders',
  'partitions',
] as const;

export function writeChange(writer: Writer, change: ClusterChange): void {
  writer.u8(changeKinds.indexOf(change.type));
  switch (change.type) {
    case 'add':
      writer.list(change.addresses, writeAddress);
      return;
    case 'drain':
      writeNodes(writer, change.nodes);
      return;
    case 'replication':
      writer.uint(change.factor);
      return;
    case 'partitions':
      writer.uint(change.count);
      return;
    case 'quotas':
      writeQuotas(writer, change.quotas);
      return;
    case 'leaders':
      writer.bool(change.singleLeader !== undefined);
      if (change.singleLeader !== undefined) writeSingleLeader(writer, change.singleLeader);
      return;
    case 'recover':
      writeNodes(writer.uint(change.epoch), change.lost);
      writer.uint(change.revision).list(change.groups, (w, { group, members, learners = [] }) => {
        writeNodes(w.uint(group), members);
        writeNodes(w, learners);
      });
      return;
    case 'rebalance':
    case 'cancel':
      return;
  }
}

export function readChange(reader: Reader): ClusterChange {
  const type = readKind(reader, changeKinds);
  switch (type) {
    case 'add':
      return { type, addresses: reader.list(NODES_MAX, readAddress) };
    case 'drain':
      return { type, nodes: readNodes(reader) };
    case 'replication':
      return { type, factor: reader.uint() };
    case 'partitions':
      return { type, count: reader.uint() };
    case 'quotas':
      return { type, quotas: readQuotas(reader) };
    case 'leaders':
      return { type, singleLeader: reader.bool() ? readSingleLeader(reader) : undefined };
    case 'recover':
      return {
        type,
        epoch: reader.uint(),
        lost: readNodes(reader),
        revision: reader.uint(),
        groups: reader.list(PARTITIONS_MAX + 1, (r) => ({
          group: r.uint(PARTITIONS_MAX),
          members: readNodes(r),
          learners: readNodes(r),
        })),
      };
    case 'rebalance':
    case 'cancel':
      return { type };
  }
}

function writeNodes(writer: Writer, nodes: readonly NodeId[]): void {
  writer.list(nodes, (w, node) => w.uint(node));
}

function readNodes(reader: Reader): NodeId[] {
  return reader.list(NODES_MAX, (r) => r.uint());
}
