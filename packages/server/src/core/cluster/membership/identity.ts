/** The node records that hold a node's identity, its layout and the bootstrap roster. */
import type { Address, Layout, NodeId, NodeLayout } from '@kvorum/common';
import { NODES_MAX, readAddress, readLayout, writeAddress, writeLayout } from '@kvorum/common';
import { INCARNATION_MAX } from '../../messages/peer-protocol.ts';
import { readSealed, seal } from '../../storage/sealed-record.ts';
import type { NodeRecord, NodeRecords } from '../../storage/storage-ports.ts';
import { CorruptRecord } from '../../storage/storage-ports.ts';

/** The identity of a node. `instance` names its data directory, and is generated at the first start. */
export interface Identity {
  readonly instance: string;
  /** The cluster that the node belongs to, bootstraps or waits for; empty if there is none. */
  readonly clusterId: string;
  /** The node's id; 0 while it waits for a cluster and has no data. */
  readonly node: NodeId;
  /** The number of times that the node has been started, including this time. */
  readonly incarnation: number;
}

/** A node that checked in while the cluster was being formed. */
export interface RosterEntry {
  readonly id: NodeId;
  readonly instance: string;
  readonly address: Address;
}

const IDENTITY_FORMAT = 1;
const LAYOUT_RECORD_FORMAT = 1;
const ROSTER_FORMAT = 1;

export const IDENTITY_RECORD = 'identity';
export const LAYOUT_RECORD = 'layout';
const SPARE_LAYOUT_RECORD = 'spare-layout';
export const ROSTER_RECORD = 'roster';

export function readIdentity(records: Pick<NodeRecords, 'read'>): Identity | undefined {
  const record = records.read(IDENTITY_RECORD);
  return (
    record &&
    readSealed(record, 'the identity record', IDENTITY_FORMAT, (reader) => ({
      instance: reader.text(64),
      clusterId: reader.text(64),
      node: reader.uint(),
      incarnation: reader.uint(INCARNATION_MAX),
    }))
  );
}

export function encodeIdentity(identity: Identity): Uint8Array {
  const { instance, clusterId, node, incarnation } = identity;
  return seal(IDENTITY_FORMAT, (writer) => {
    writer.text(instance).text(clusterId).uint(node).uint(incarnation, INCARNATION_MAX);
  });
}

export function readStoredLayout(records: Pick<NodeRecords, 'read'>): Layout | undefined {
  const record = records.read(LAYOUT_RECORD);
  return record && readSealed(record, 'the layout record', LAYOUT_RECORD_FORMAT, readLayout);
}

/**
 * The layout that the node last saw as a spare. It is a layout record under another name, and tells only where the
 * members are.
 */
export function readSpareLayout(records: Pick<NodeRecords, 'read'>): Layout | undefined {
  const record = records.read(SPARE_LAYOUT_RECORD);
  return record && readSealed(record, "the spare's layout record", LAYOUT_RECORD_FORMAT, readLayout);
}

/**
 * Throws CorruptRecord if the two records come from different data directories or clusters. A removed node passes,
 * although its layout no longer lists it.
 */
export function checkIsSameNode({ clusterId, node, instance }: Identity, layout: Layout): void {
  const named = layout.nodes.find(({ id }) => id === node);
  if (layout.clusterId === clusterId && (named === undefined || named.instance === instance)) return;
  throw new CorruptRecord(
    `the identity record names node ${node} of cluster ${clusterId}, instance ${instance}; the layout record names cluster ` +
      `${layout.clusterId} and instance ${named?.instance ?? '?'} for that node: they do not belong together`,
  );
}

export function encodeLayoutRecord(layout: Layout): Uint8Array {
  return seal(LAYOUT_RECORD_FORMAT, (writer) => writeLayout(writer, layout));
}

export function readRoster(records: NodeRecords): RosterEntry[] | undefined {
  const record = records.read(ROSTER_RECORD);
  return (
    record &&
    readSealed(record, 'the roster record', ROSTER_FORMAT, (reader) =>
      reader.list(NODES_MAX, (r) => ({ id: r.uint(), instance: r.text(64), address: readAddress(r) })),
    )
  );
}

export function encodeRoster(roster: readonly RosterEntry[]): Uint8Array {
  return seal(ROSTER_FORMAT, (writer) => {
    writer.list(roster, (w, entry) => {
      w.uint(entry.id).text(entry.instance);
      writeAddress(w, entry.address);
    });
  });
}

export function identityRecord(identity: Identity): NodeRecord {
  return { name: IDENTITY_RECORD, value: encodeIdentity(identity) };
}

export function layoutRecord(layout: Layout): NodeRecord {
  return { name: LAYOUT_RECORD, value: encodeLayoutRecord(layout) };
}

export function spareLayoutRecord(layout: Layout): NodeRecord {
  return { name: SPARE_LAYOUT_RECORD, value: encodeLayoutRecord(layout) };
}

export function rosterRecord(roster: readonly RosterEntry[]): NodeRecord {
  return { name: ROSTER_RECORD, value: encodeRoster(roster) };
}

/** The node records of a member. A node that starts with them serves the layout at once, without a bootstrap. */
export function recordsOfMember(layout: Layout, node: NodeLayout): readonly NodeRecord[] {
  const identity = { instance: node.instance, clusterId: layout.clusterId, node: node.id, incarnation: 0 };
  return [identityRecord(identity), layoutRecord(layout)];
}
