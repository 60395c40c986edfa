/** What the parts of cluster snapshots need from their node, and the rules that both sides share. */
import type { GroupRequest, NodeId } from '@kvorum/common';
import { nodeName } from '@kvorum/common';
import type { Waiter } from '../../replication/group-replica.ts';
import type { Refused } from '../../messages/replies.ts';
import { refusal } from '../../messages/replies.ts';
import type { PinMessage } from '../../messages/pin-protocol.ts';
import type { FeatureHost } from '../feature-host.ts';

export type SnapshotRead = Extract<GroupRequest, { type: 'read' }>;

/** Each incarnation numbers its barriers, pins and cluster snapshots within its own range of this size. */
const IDS_PER_INCARNATION = 2 ** 28;

/** Takes what the node addresses to itself. */
interface OwnSide {
  onMessage(from: NodeId, message: PinMessage): void;
  readonly pins: { read(from: NodeId, request: SnapshotRead, waiter: Waiter): void };
}

export type SnapshotHost = ReturnType<typeof snapshotHostOf>;

export function snapshotHostOf(host: FeatureHost, own: OwnSide) {
  const { self, clock, settings, heartbeats } = host;
  let lastId = host.incarnation * IDS_PER_INCARNATION;
  return {
    ...host,
    /** The round-trip time to the slowest peer. */
    roundTripMs: (): number => heartbeats.roundTripMs,
    /** Whether the node answers this one. A distant node is probed from now on. */
    reaches(node: NodeId): boolean {
      if (node === self) return true;
      heartbeats.need(node);
      return host.isAlive(node);
    },
    /** Returns a number that this node has never used, not even before a restart. */
    nextId(): number {
      lastId += 1;
      return lastId;
    },
    /** Whether the node is known to have restarted since its `nextId` returned `id`. */
    hasRestarted: (node: NodeId, id: number): boolean => id < heartbeats.incarnationOf(node) * IDS_PER_INCARNATION,
    /** Sends a message. One that is addressed to this node is delivered in a later turn. */
    send(to: NodeId, body: PinMessage): void {
      if (to === self) clock.defer(() => own.onMessage(self, body));
      else host.send(to, { type: 'pin', body });
    },
    /** Asks the node to serve the read from the pin that `request.snapshot` names. */
    readPin(node: NodeId, request: SnapshotRead, waiter: Waiter): void {
      if (node === self) return own.pins.read(self, request, waiter);
      if (heartbeats.hasEnded(node)) return waiter.reply(expired(`${nodeName(node)} has stopped`));
      // A silent node may still have its pins, so the read is retried for as long as a silent link is kept.
      const { peerSilenceRoundsMax, heartbeatRoundMs } = settings.timings;
      if (heartbeats.missedForMs(node) > peerSilenceRoundsMax * heartbeatRoundMs)
        return waiter.reply(expired(`${nodeName(node)} does not answer`));
      heartbeats.need(node);
      host.forwardTo(node, request, waiter);
    },
  };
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
