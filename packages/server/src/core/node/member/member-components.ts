/**
 * Creates the components that a member's replicas share, layer by layer. A component gets the earlier components that
 * it needs, and reaches a later one only through `Upcalls`.
 *
 * To add a component, create it in its layer's file in `wiring`. If it has a hook, list it in hosted-groups.ts.
 */
import { LeaderBalancer } from '../../cluster/membership/leader-balancer.ts';
import { GroupEventLog } from './group-event-log.ts';
import { sharedHostOf } from './wiring/shared-host.ts';
import { wireMembership } from './wiring/wire-membership.ts';
import { wireReplication } from './wiring/wire-replication.ts';
import { wireRequests } from './wiring/wire-requests.ts';
import type { Wiring } from './wiring/wiring.ts';

export type MemberComponents = Readonly<ReturnType<typeof wireComponents>>;

export function wireComponents(wiring: Wiring) {
  const membership = wireMembership(wiring);
  const shared = sharedHostOf(wiring, membership);
  const replication = { ...membership, ...wireReplication(wiring, shared, membership) };
  const components = { ...shared, ...replication, ...wireRequests(wiring, shared, replication) };
  const { clock, settings, heartbeats, disk, diskSpeed, features } = components;
  const balancer = new LeaderBalancer(clock, settings.timings, {
    ...components,
    healthOf: (peer) => heartbeats.healthOf(peer),
    shouldHandOver: (replica) => disk.shouldHandOver || diskSpeed.isSlow || features.disk.shouldHandOver(replica),
  });
  const eventLog = new GroupEventLog(wiring.ports.logger, components);
  return { ...components, balancer, eventLog };
}
