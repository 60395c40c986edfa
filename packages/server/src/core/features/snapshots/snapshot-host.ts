/** What the parts of cluster snapshots need from their node, and the rules that both sides share. */
import type { Clock, GroupId, GroupRequest, Layout, NodeId, Settings } from '@kvorum/common';
import type { GroupReplica, Waiter } from '../../replication/group-replica.ts';
import type { ReadScheduler } from '../../scheduling/read-scheduler.ts';
import type { Refused } from '../../messages/replies.ts';
import { refusal } from '../../messages/replies.ts';
import type { PinMessage } from '../../messages/pin-protocol.ts';

export type SnapshotRead = Extract<GroupRequest, { type: 'read' }>;

export interface SnapshotHost {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly settings: Settings;
  readonly replicas: ReadonlyMap<GroupId, GroupReplica>;
  /** @internal */
  readonly readScheduler: ReadScheduler;
  layout(): Layout;
  /** The round-trip time to the slowest peer. */
  roundTripMs(): number;
  /** Whether the node answers this one. A distant node is probed from now on. */
  reaches(node: NodeId): boolean;
  /** Whether the node's process is known to have ended. */
  hasStopped(node: NodeId): boolean;
  /** Returns a number that this node has never used, not even before a restart. */
  nextId(): number;
  /** Whether the node is known to have restarted since its `nextId` returned `id`. */
  hasRestarted(node: NodeId, id: number): boolean;
  /** Sends a message. One that is addressed to this node is delivered in a later turn. */
  send(to: NodeId, message: PinMessage): void;
  sendToLeader(request: GroupRequest, waiter: Waiter): void;
  /** Asks the node to serve the read from the pin that `request.snapshot` names. */
  readPin(node: NodeId, request: SnapshotRead, waiter: Waiter): void;
}

/** A pause is followed by a rest of this many times its length, so writers have four fifths of the time at least. */
export const REST_FACTOR = 4;

const LONG_PAUSE_MS_MAX = 4000;

/** The limit on a pause. A barrier needs one round trip, so a long pause gets more only where nodes are far apart. */
export function pauseMsMax(host: Pick<SnapshotHost, 'settings' | 'roundTripMs'>, isLong: boolean): number {
  const longMs = isLong ? Math.min(Math.ceil(2 * host.roundTripMs()), LONG_PAUSE_MS_MAX) : 0;
  return Math.max(host.settings.timings.snapshotPauseMsMax, longMs);
}

/** A coordinator renews its pins at this interval, and a pin lasts for several intervals. */
export const RENEWAL_ROUNDS = 10;

/** Part of each refusal that closing another snapshot would avoid. Peers recognize it, so do not reword it. */
export const OPEN_SNAPSHOTS = 'open snapshots';

export function expired(why: string): Refused {
  return refusal('snapshot-expired', `the snapshot has expired because ${why}; start the read again`);
}
