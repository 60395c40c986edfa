/**
 * Refuses operations that are newer than the cluster version, before they reach a log or a peer that may run an older binary.
 */
import type { GroupReply, OperationType } from '@kvorum/common';
import { refusal } from '../replies.ts';

/** The cluster version that introduced each operation. A new operation does not compile without an entry. */
const introducedIn: Readonly<Record<OperationType, number>> = {
  get: 1,
  scan: 1,
  put: 1,
  cas: 1,
  'cas-version': 1,
  delete: 1,
  add: 1,
  atomic: 2,
  'delete-range': 2,
  'lease-grant': 2,
  'lease-link': 2,
  'lease-renew': 2,
  'lease-revoke': 2,
  'lease-list': 2,
  lock: 2,
  fence: 2,
  idempotent: 2,
  ttl: 2,
  'lock-state': 2,
  'lock-list': 3,
  'lease-break': 3,
};

/** Names an operation to users, who know the client's calls and not the commands behind them. */
export function featureOf(type: OperationType): string {
  switch (type) {
    case 'atomic':
      return 'a transaction or a write with a TTL, lease or guard';
    case 'delete-range':
      return 'a delete by prefix';
    case 'idempotent':
      return 'a write with an idempotency key';
    case 'ttl':
      return 'reading a TTL';
    case 'lock':
    case 'lock-state':
      return 'a lock or an election';
    case 'lock-list':
    case 'lease-break':
      return 'listing or breaking locks';
    default:
      return type.startsWith('lease-') ? 'a lease' : type;
  }
}

/** Returns the refusal of an operation that the cluster does not support yet. */
export function gate(operation: OperationType, clusterVersion: number): GroupReply | undefined {
  return gateFeature(featureOf(operation), introducedIn[operation], clusterVersion);
}

/** A binary of cluster version 1 would store a restore marker as a key. */
export function gateRestoreMarker(clusterVersion: number): GroupReply | undefined {
  return gateFeature('a resumable restore', 2, clusterVersion);
}

export function gateTokens(clusterVersion: number): GroupReply | undefined {
  return gateFeature('token management', 2, clusterVersion);
}

/** After a rollback, no client of that release could read a backup with tokens. */
export function gateTokenBackup(clusterVersion: number): GroupReply | undefined {
  return gateFeature('a backup or restore of tokens', 3, clusterVersion);
}

/** A client labels its claims only once it has seen cluster version 3, so this node lags, and the client should retry. */
export function gateLockLabel(clusterVersion: number): GroupReply | undefined {
  if (clusterVersion >= 3) return undefined;
  return refusal('unavailable', "a lock's label needs cluster version 3, which this node has not seen yet");
}

export function gateInitialTtl(clusterVersion: number): GroupReply | undefined {
  return gateFeature('an add that both sets and keeps a TTL', 3, clusterVersion);
}

export function gateWatch(clusterVersion: number): GroupReply | undefined {
  return gateFeature('watch', 2, clusterVersion);
}

function gateFeature(feature: string, needed: number, clusterVersion: number): GroupReply | undefined {
  if (needed <= clusterVersion) return undefined;
  return refusal(
    'unsupported-version',
    `${feature} needs cluster version ${needed}, and the cluster has ${clusterVersion}; ` +
      'upgrade every member, then run "kvorum cluster finalize"',
  );
}
