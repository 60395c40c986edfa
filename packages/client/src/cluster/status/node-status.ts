/**
 * Reads the status of a node, which may run another release. A field that is missing or has the wrong type is left out
 * or gets an empty default, and unknown fields are kept in `raw`.
 */
import type { NodeId, SecurityStatus } from '@kvorum/common';
import type {
  GroupStatus as ReportedGroup,
  NodeStatus as Reported,
  OutsiderStatus,
  PeerStatus,
  RestoreStatus,
  TransactionAttempts,
  Unchecked,
} from '@kvorum/common/internal';
import { fieldsOf, statusFieldsOf } from '@kvorum/common/internal';

export type { RestoreStatus };

/** Fields that are absent, not undefined, unless the node has reported them. */
type IfReported<T, Name extends keyof T> = { readonly [Each in Name]?: NonNullable<T[Each]> };

type SplitNeeds = NonNullable<Reported['splitNeeds']>;
type Shadows = NonNullable<Reported['shadows']>;

/** One node's view of a group that it hosts. */
export interface GroupStatus
  extends
    Pick<ReportedGroup, 'group' | 'members' | 'leader' | 'leading'>,
    Required<Pick<ReportedGroup, 'ballot' | 'decidedIndex' | 'appliedIndex'>>,
    IfReported<ReportedGroup, 'learner' | 'revision' | 'logLength' | 'copiedBytes' | 'restore'>,
    IfReported<ReportedGroup, 'configuration' | 'voters' | 'acceptedBallot' | 'splits'>,
    IfReported<ReportedGroup, 'intents' | 'oldestIntentAgeMs' | 'oldestIntentHome' | 'commitRecords'>,
    IfReported<ReportedGroup, 'unsettledRecords' | 'orphanedEntries' | 'unreadyIndexes'> {}

/** The status of one node, returned by `inspect`. `diskFull`, `diskLow` and `saturated` are absent unless true. */
export interface NodeStatus
  extends
    Pick<Reported, 'node' | 'clusterId' | 'address' | 'epoch' | 'present' | 'wanted' | 'diskStalled'>,
    Pick<Reported, 'release' | 'clusterVersion' | 'clusterVersionMax'>,
    IfReported<Reported, 'diskFull' | 'diskLow' | 'saturated' | 'joinProblem' | 'security'>,
    IfReported<Reported, 'spares' | 'outdatedSpares' | 'removed' | 'changeIdleMs' | 'transactionAttempts'>,
    IfReported<Reported, 'splitNeeds' | 'shadows'> {
  /** `forming`, `spare`, `member`, `removed` or `stopping`. */
  readonly state: string;
  /** The peers that this node suspects to be down. */
  readonly suspected: readonly NodeId[];
  /** The status of each replica on this node. */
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
  const parsed = statusFieldsOf(json);
  if (typeof parsed.node !== 'number') return undefined;
  return {
    node: parsed.node,
    clusterId: text(parsed.clusterId),
    address: text(parsed.address),
    state: text(parsed.state),
    epoch: number(parsed.epoch),
    release: text(parsed.release) || undefined,
    clusterVersion: optionalNumber(parsed.clusterVersion),
    clusterVersionMax: optionalNumber(parsed.clusterVersionMax),
    present: optionalNumber(parsed.present),
    wanted: optionalNumber(parsed.wanted),
    suspected: records<PeerStatus>(parsed.nodes)
      .filter((node) => node.suspected === true)
      .map((node) => number(node.id)),
    diskStalled: parsed.diskStalled === true,
    ...(parsed.diskFull === true && { diskFull: true }),
    ...(parsed.diskLow === true && { diskLow: true }),
    ...(parsed.saturated === true && { saturated: true }),
    ...(typeof parsed.joinProblem === 'string' && { joinProblem: parsed.joinProblem }),
    ...(Array.isArray(parsed.spares) && { spares: records<OutsiderStatus>(parsed.spares).map(outsider) }),
    ...(Array.isArray(parsed.outdatedSpares) && {
      outdatedSpares: records<OutsiderStatus>(parsed.outdatedSpares).map(outsider),
    }),
    ...(Array.isArray(parsed.removed) && { removed: records<OutsiderStatus>(parsed.removed).map(outsider) }),
    ...numbersAt(parsed, ['changeIdleMs']),
    ...(isRecord(parsed.security) && { security: securityStatus(parsed.security) }),
    ...(isRecord(parsed.transactionAttempts) && { transactionAttempts: attempts(parsed.transactionAttempts) }),
    ...(isRecord(parsed.splitNeeds) && { splitNeeds: splitNeeds(parsed.splitNeeds) }),
    ...(isRecord(parsed.shadows) && { shadows: shadows(parsed.shadows) }),
    groups: records<ReportedGroup>(parsed.groups).map((group) => ({
      group: number(group.group),
      members: Array.isArray(group.members) ? group.members.map(number) : [],
      leader: number(group.leader),
      leading: group.leading === true,
      ballot: number(group.ballot),
      decidedIndex: number(group.decidedIndex),
      appliedIndex: number(group.appliedIndex),
      ...(group.learner === true && { learner: true }),
      ...numbersAt(group, ['configuration', 'revision', 'logLength', 'copiedBytes', 'splits']),
      ...numbersAt(group, ['intents', 'oldestIntentAgeMs', 'oldestIntentHome', 'commitRecords']),
      ...numbersAt(group, ['unsettledRecords', 'orphanedEntries', 'unreadyIndexes']),
      ...(Array.isArray(group.voters) && { voters: group.voters.map(number) }),
      ...(Array.isArray(group.acceptedBallot) && { acceptedBallot: group.acceptedBallot.map(number) }),
      ...(isRecord(group.restore) && { restore: restoreStatus(group.restore) }),
    })),
    raw: parsed,
  };
}

function outsider(node: Unchecked<OutsiderStatus>): OutsiderStatus {
  return { address: text(node.address), zone: text(node.zone) || undefined };
}

function securityStatus(security: Unchecked<SecurityStatus>): SecurityStatus {
  const { mode } = security;
  return {
    mode: mode === 'secured' || mode === 'transitional' ? mode : 'open',
    enforced: security.enforced === true,
    tokenTableVersion: number(security.tokenTableVersion),
    ...numbersAt(security, ['tokenTableAgeMs']),
  };
}

function attempts({ decided, conflict, aborted, unknown }: Unchecked<TransactionAttempts>): TransactionAttempts {
  return { decided: number(decided), conflict: number(conflict), aborted: number(aborted), unknown: number(unknown) };
}

function splitNeeds({ bytes, commonBytes, spareBytes, durationMs }: Unchecked<SplitNeeds>): SplitNeeds {
  return {
    bytes: number(bytes),
    commonBytes: number(commonBytes),
    spareBytes: optionalNumber(spareBytes),
    durationMs: number(durationMs),
  };
}

function shadows({ isReady, copiedBytes, totalBytes }: Unchecked<Shadows>): Shadows {
  return { isReady: isReady === true, copiedBytes: number(copiedBytes), totalBytes: number(totalBytes) };
}

function restoreStatus(restore: Unchecked<RestoreStatus>): RestoreStatus {
  return {
    digest: text(restore.digest),
    clusterId: text(restore.clusterId),
    madeMs: number(restore.madeMs),
    keys: number(restore.keys),
    restored: number(restore.restored),
    resumable: restore.resumable === true,
  };
}

/** Returns the named fields whose values are numbers. */
function numbersAt<T>(record: T, names: readonly (keyof T & string)[]): Record<string, number> {
  return Object.fromEntries(
    names.flatMap((name) => (optionalNumber(record[name]) === undefined ? [] : [[name, number(record[name])]])),
  );
}

function isRecord(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function records<T>(value: unknown): Unchecked<T>[] {
  return Array.isArray(value) ? value.filter(isRecord).map(fieldsOf<T>) : [];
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
