/**
 * Creates the parts that a member's replicas share, layer by layer. A part gets the earlier parts that it needs, and
 * reaches a later one only through `Upcalls`.
 *
 * To add a part, create it in its layer's file in `wiring`. If it has a hook, list it in part-lifecycle.ts.
 */
import type { HostOptions, HostPorts } from './host-options.ts';
import type { NodeLoop } from './node-loop.ts';
import { sharedHostOf } from './wiring/shared-host.ts';
import { wireEvents } from './wiring/wire-events.ts';
import { wireMembership } from './wiring/wire-membership.ts';
import { wireReplication } from './wiring/wire-replication.ts';
import { wireRequests } from './wiring/wire-requests.ts';
import { wireStreams } from './wiring/wire-streams.ts';
import type { Upcalls } from './wiring/wiring.ts';

export type MemberParts = Readonly<ReturnType<typeof wireParts>>;

export function wireParts(
  ports: HostPorts,
  loop: NodeLoop,
  options: HostOptions,
  onHeartbeatRound: Upcalls['onHeartbeatRound'],
) {
  const upcalls: Upcalls = {
    onHeartbeatRound,
    sendToLeader: (request, waiter) => requests.router.submitInternal(request, waiter),
    readPin: (from, request, waiter) => streams.snapshots.pins.read(from, request, waiter),
    connect: (layout) => parts.layoutApplier.connect(layout),
    onLayoutAdopted: (layout, former) => parts.layoutApplier.onAdopted(layout, former),
    createReplica: (group) => parts.factory.create(group),
    onReplicaClosed: (group) => parts.events.onClosed(group),
  };
  const wiring = { ports, options, loop, upcalls };
  const membership = wireMembership(wiring);
  const shared = sharedHostOf(wiring, membership);
  const replication = { ...membership, ...wireReplication(wiring, shared, membership) };
  const requests = { ...replication, ...wireRequests(wiring, shared, replication) };
  const streams = { ...requests, ...wireStreams(wiring, shared, requests) };
  const parts = { ...streams, ...wireEvents(wiring, shared, streams) };
  return parts;
}
