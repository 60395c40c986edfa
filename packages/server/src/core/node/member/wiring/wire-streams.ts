/** Layer 4 of a member's parts: exports, cluster snapshots and watches, and the eraser, which waits for their pins. */
import type { LocalRead } from '@kvorum/common';
import { nodeName } from '@kvorum/common';
import { ClusterSnapshots } from '../../../features/snapshots/cluster-snapshots.ts';
import type { SnapshotHost } from '../../../features/snapshots/snapshot-host.ts';
import { expired } from '../../../features/snapshots/snapshot-host.ts';
import { WatchHub } from '../../../features/watch/watch-hub.ts';
import { Eraser } from '../../../features/erasure/eraser.ts';
import type { Waiter } from '../../../replication/group-replica.ts';
import { Exports } from '../../../features/exports/exports.ts';
import type { SharedHost } from './shared-host.ts';
import type { RequestParts } from './wire-requests.ts';
import type { Wiring } from './wiring.ts';
import { IDS_PER_INCARNATION } from './wiring.ts';

/** The parts of layers 1 to 4. */
export type StreamParts = RequestParts & ReturnType<typeof wireStreams>;

export function wireStreams(wiring: Wiring, shared: SharedHost, earlier: RequestParts) {
  const { ports, options, loop } = wiring;
  const { set, complaints, sender, receiver, flusher, readScheduler, firstCounts, router } = earlier;
  const { self, clock, settings } = shared;
  const { stateStorage } = ports;

  const exportHost = {
    ...shared,
    readScheduler,
    read: (request: LocalRead, waiter: Waiter) => router.readOwnReplica(request, waiter),
    flush: (done: () => void) => flusher.flushAll(done),
  };
  const exports = new Exports(stateStorage, clock, exportHost, settings);
  const snapshots = wireSnapshots(wiring, shared, earlier);
  const watches = new WatchHub({
    ...shared,
    protocols: options.protocols,
    metrics: options.measures.metrics,
    stateStorage,
    schedule: () => loop.schedule(),
    onWatched: (group) => loop.wake(group),
    trailsLeader: (group) =>
      shared.trailsLeader(group) || (complaints.isShunned && shared.replicas.get(group)?.leader !== self),
  });
  const eraser = new Eraser(ports, {
    ...shared,
    flusher,
    leftovers: () => set.leftovers,
    isFetching: () => receiver.hasUnfinished,
    whenCommitted: (done) => loop.whenCommitted(done),
    readers: () => [...snapshots.pins.names, ...exports.names, ...firstCounts.names, ...sender.names],
  });
  return { exports, snapshots, watches, eraser };
}

function wireSnapshots({ ports, options }: Wiring, shared: SharedHost, earlier: RequestParts): ClusterSnapshots {
  const { heartbeats, readScheduler, router } = earlier;
  const { self, clock, settings } = shared;
  let lastId = options.incarnation * IDS_PER_INCARNATION;
  const host: SnapshotHost = {
    ...shared,
    readScheduler,
    roundTripMs: () => heartbeats.roundTripMs,
    reaches: (node) => {
      if (node === self) return true;
      heartbeats.need(node);
      return shared.isAlive(node);
    },
    hasStopped: (node) => heartbeats.hasEnded(node),
    nextId: () => {
      lastId += 1;
      return lastId;
    },
    hasRestarted: (node, id) => id < heartbeats.incarnationOf(node) * IDS_PER_INCARNATION,
    send: (to, body) =>
      to === self ? clock.defer(() => snapshots.onMessage(self, body)) : shared.send(to, { type: 'pin', body }),
    readPin: (node, request, waiter) => {
      if (node === self) return snapshots.pins.read(self, request, waiter);
      if (heartbeats.hasEnded(node)) return waiter.reply(expired(`${nodeName(node)} has stopped`));
      // A silent node may still have its pins, so the read is retried for as long as a silent link is kept.
      const { peerSilenceRoundsMax, heartbeatRoundMs } = settings.timings;
      if (heartbeats.missedForMs(node) > peerSilenceRoundsMax * heartbeatRoundMs)
        return waiter.reply(expired(`${nodeName(node)} does not answer`));
      heartbeats.need(node);
      router.forwardTo(node, request, waiter);
    },
  };
  const snapshots = new ClusterSnapshots(host, ports.stateStorage, options.measures.metrics);
  return snapshots;
}
