/**
 * What a node answers when it is asked about itself. It comes as JSON and grows over time, so it is read tolerantly:
 * what is missing or of another type is left out, what is new is kept in `raw`.
 */
import type { GroupId, NodeId, SecurityStatus } from '@kvorum/common';

/** A restore that is running or was interrupted. */
export interface RestoreStatus {
  /** The SHA-256 of the backup, in hex. */
  readonly digest: string;
  /** The cluster that the backup was taken from. */
  readonly clusterId: string;
  /** When the backup was taken, in milliseconds since the Unix epoch. */
  readonly madeMs: number;
  /** The number of keys in the whole backup. */
  readonly keys: number;
  /** The number of keys written so far. */
  readonly restored: number;
  /** False if too many keys have been deleted since the restore began. */
  readonly resumable: boolean;
}

/** One node's view of a group that it hosts. */
export interface GroupStatus {
  readonly group: GroupId;
  readonly members: readonly NodeId[];
  /** The leader known to this node; 0 for none. */
  readonly leader: NodeId;
  /** True if this node is the leader. */
  readonly leading: boolean;
  /** The ballot number, comparable to a Raft term. */
  readonly ballot: number;
  /** The end of the decided (committed) part of the log. */
  readonly decidedIndex: number;
  /** The end of the part of the log that is applied to the state. */
  readonly appliedIndex: number;
  /** True if the replica may have lost durable state and does not vote until it has caught up; absent otherwise. */
  readonly learner?: boolean;
  /** The number of the replica's configuration. Absent, like the next three fields, before 0.2.0. */
  readonly configuration?: number;
  /** The members of that configuration. */
  readonly voters?: readonly NodeId[];
  /** The ballot in which the replica last accepted entries: its number, priority and node. */
  readonly acceptedBallot?: readonly number[];
  /** The revision of the applied state. */
  readonly revision?: number;
  /** The end of the log, including entries that are not decided. */
  readonly logLength?: number;
  /** The bytes received so far, while the replica receives a snapshot. */
  readonly copiedBytes?: number;
  /** Present while a restore is unfinished; `restored` counts this group's keys. */
  readonly restore?: RestoreStatus;
}

/** The status of one node, returned by `inspect`. */
export interface NodeStatus {
  readonly node: NodeId;
  readonly clusterId: string;
  /** The address that the node advertises, as "HOST:PORT". */
  readonly address: string;
  /** `forming`, `spare`, `member`, `removed` or `stopping`. */
  readonly state: string;
  /** The epoch of the node's layout. */
  readonly epoch: number;
  /** The release that the node runs. Absent, like the next two fields, before 0.2.0. */
  readonly release?: string | undefined;
  /** The cluster version in force on the node. */
  readonly clusterVersion?: number | undefined;
  /** The highest cluster version that its binary supports. */
  readonly clusterVersionMax?: number | undefined;
  /** During bootstrap, on the coordinating node: the number of nodes that have asked to join. */
  readonly present: number | undefined;
  /** During bootstrap, on the coordinating node: the number of nodes required. */
  readonly wanted: number | undefined;
  /** The peers that this node suspects to be down. */
  readonly suspected: readonly NodeId[];
  /**
   * True if the disk is full or unresponsive. The node then writes nothing, and other nodes take over its leaderships.
   */
  readonly diskStalled: boolean;
  /** True if the disk is full. Absent otherwise, and before 0.2.0. */
  readonly diskFull?: boolean;
  /** True if free disk space has fallen below the node's reserve. Absent otherwise, and before 0.3.0. */
  readonly diskLow?: boolean;
  /** Why the node does not get into its cluster. */
  readonly joinProblem?: string;
  /** The spares that this member knows to be waiting. Absent before 0.2.0. */
  readonly spares?: readonly { readonly address: string; readonly zone: string | undefined }[];
  /** The removed nodes that still run and are no spares, as far as this member knows. Absent before 0.3.0. */
  readonly removed?: readonly { readonly address: string; readonly zone: string | undefined }[];
  /** During a change: the time since this member last got a layout or a part of a snapshot. Absent before 0.3.0. */
  readonly changeIdleMs?: number;
  /** Absent before 0.2.0. */
  readonly security?: SecurityStatus;
  readonly groups: readonly GroupStatus[];
  /** The complete status as parsed from JSON, including fields that this client does not know. */
  readonly raw: Readonly<Record<string, unknown>>;
}

/**
 * Parses the JSON status of a node. A field that is missing or has the wrong type gets an empty default.
 *
 * @returns `undefined` if `json` is not a node status.
 */
export function parseNodeStatus(json: string): NodeStatus | undefined {
  let parsed: unknown;
  try {
    parsed = JSON.parse(json);
  } catch {
    return undefined;
  }
  if (!isRecord(parsed) || typeof parsed['node'] !== 'number') return undefined;
  return {
    node: parsed['node'],
    clusterId: text(parsed['clusterId']),
    address: text(parsed['address']),
    state: text(parsed['state']),
    epoch: number(parsed['epoch']),
    release: text(parsed['release']) || undefined,
    clusterVersion: optionalNumber(parsed['clusterVersion']),
    clusterVersionMax: optionalNumber(parsed['clusterVersionMax']),
    present: optionalNumber(parsed['present']),
    wanted: optionalNumber(parsed['wanted']),
    suspected: records(parsed['nodes'])
      .filter((node) => node['suspected'] === true)
      .map((node) => number(node['id'])),
    diskStalled: parsed['diskStalled'] === true,
    ...(parsed['diskFull'] === true && { diskFull: true }),
    ...(parsed['diskLow'] === true && { diskLow: true }),
    ...(typeof parsed['joinProblem'] === 'string' && { joinProblem: parsed['joinProblem'] }),
    ...(Array.isArray(parsed['spares']) && { spares: records(parsed['spares']).map(outsider) }),
    ...(Array.isArray(parsed['removed']) && { removed: records(parsed['removed']).map(outsider) }),
    ...numbersAt(parsed, ['changeIdleMs']),
    ...(isRecord(parsed['security']) && { security: securityStatus(parsed['security']) }),
    groups: records(parsed['groups']).map((group) => ({
      group: number(group['group']),
      members: Array.isArray(group['members']) ? group['members'].map(number) : [],
      leader: number(group['leader']),
      leading: group['leading'] === true,
      ballot: number(group['ballot']),
      decidedIndex: number(group['decidedIndex']),
      appliedIndex: number(group['appliedIndex']),
      ...(group['learner'] === true && { learner: true }),
      ...numbersAt(group, ['configuration', 'revision', 'logLength', 'copiedBytes']),
      ...(Array.isArray(group['voters']) && { voters: group['voters'].map(number) }),
      ...(Array.isArray(group['acceptedBallot']) && { acceptedBallot: group['acceptedBallot'].map(number) }),
      ...(isRecord(group['restore']) && { restore: restoreStatus(group['restore']) }),
    })),
    raw: parsed,
  };
}

function outsider(node: Record<string, unknown>): { address: string; zone: string | undefined } {
  return { address: text(node['address']), zone: text(node['zone']) || undefined };
}

function securityStatus(security: Record<string, unknown>): SecurityStatus {
  const { mode } = security;
  return {
    mode: mode === 'secured' || mode === 'transitional' ? mode : 'open',
    enforced: security['enforced'] === true,
    tokenTableVersion: number(security['tokenTableVersion']),
    ...numbersAt(security, ['tokenTableAgeMs']),
  };
}

function restoreStatus(restore: Record<string, unknown>): RestoreStatus {
  return {
    digest: text(restore['digest']),
    clusterId: text(restore['clusterId']),
    madeMs: number(restore['madeMs']),
    keys: number(restore['keys']),
    restored: number(restore['restored']),
    resumable: restore['resumable'] === true,
  };
}

/** Those of the named fields that are numbers. */
function numbersAt(record: Record<string, unknown>, names: readonly string[]): Record<string, number> {
  return Object.fromEntries(
    names.flatMap((name) => (optionalNumber(record[name]) === undefined ? [] : [[name, number(record[name])]])),
  );
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function records(value: unknown): Record<string, unknown>[] {
  return Array.isArray(value) ? value.filter(isRecord) : [];
}

function text(value: unknown): string {
  return typeof value === 'string' ? value : '';
}

function number(value: unknown): number {
  return optionalNumber(value) ?? 0;
}

function optionalNumber(value: unknown): number | undefined {
  return typeof value === 'number' && Number.isFinite(value) ? value : undefined;
}
