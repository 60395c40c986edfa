/**
 * Layer 5 of a member's parts: those that pass peer messages, heartbeat rounds, layouts and replica events on to the
 * other layers, and the factory of replicas.
 */
import { LeaderBalancer } from '../../../cluster/membership/leader-balancer.ts';
import { GroupEventLog } from '../group-event-log.ts';
import { LayoutApplier } from '../layout-applier.ts';
import { PeerDispatcher } from '../peer-dispatch.ts';
import { ReplicaEvents } from '../replica-events.ts';
import { ReplicaFactory } from '../replica-factory.ts';
import { RoundDelivery } from '../round-delivery.ts';
import type { SharedHost } from './shared-host.ts';
import type { StreamParts } from './wire-streams.ts';
import type { Wiring } from './wiring.ts';

export function wireEvents({ ports, options }: Wiring, shared: SharedHost, earlier: StreamParts) {
  const { heartbeats, liveness, disk, diskSpeed, diskGuard, quietRounds } = earlier;
  const { self, clock, settings, replicas } = shared;
  const balancer = new LeaderBalancer(clock, settings.timings, {
    self,
    replicas,
    liveness,
    quietRounds,
    healthOf: (peer) => heartbeats.healthOf(peer),
    layout: () => shared.layout(),
    shouldHandOver: (replica) => disk.shouldHandOver || diskSpeed.isSlow || diskGuard.shouldHandOver(replica),
  });
  const eventLog = new GroupEventLog(ports.logger, { self, disk, suspects: (node) => heartbeats.suspects.has(node) });

  const host = { ...shared, ...earlier, balancer, eventLog };
  const dispatcher = new PeerDispatcher(ports, options, host);
  const delivery = new RoundDelivery(host, options.measures.leaderless);
  const layoutApplier = new LayoutApplier(ports, options, { ...host, dispatcher });
  const events = new ReplicaEvents(ports, options, { ...host, dispatcher, layoutApplier });
  const factory = new ReplicaFactory(ports, options, { ...host, events });
  return { balancer, eventLog, dispatcher, delivery, layoutApplier, events, factory };
}
