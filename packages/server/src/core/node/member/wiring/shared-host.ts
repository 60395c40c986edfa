/** The callbacks and values that most components after layer 1 need in their host interface. */
import type { GroupId, Layout, NodeId } from '@kvorum/common';
import type { PeerMessage } from '../../../messages/peer-protocol.ts';
import type { MembershipComponents } from './wire-membership.ts';
import type { Wiring } from './wiring.ts';

export type SharedHost = ReturnType<typeof sharedHostOf>;

export function sharedHostOf({ ports, options, loop, upcalls }: Wiring, membership: MembershipComponents) {
  const { set, layouts, heartbeats, liveness, diskSpeed } = membership;
  const { replicas } = set;
  const servesWell = (node: NodeId): boolean => {
    const { isAlive, mustStepDown } = liveness.verdictOf(node, ports.clock.monotonicMs());
    return isAlive && !mustStepDown;
  };
  const trailsLeader = (group: GroupId): boolean => {
    if (!diskSpeed.isSlow && ports.scrub?.isDamaged !== true) return false;
    const leader = replicas.get(group)?.leader ?? 0;
    return leader !== 0 && leader !== options.self && servesWell(leader);
  };
  return {
    self: options.self,
    incarnation: options.incarnation,
    protocols: options.protocols,
    clock: ports.clock,
    scrub: ports.scrub,
    settings: options.settings,
    loop,
    turnListeners: new Set<{ endTurn(): void }>(),
    replicas,
    layout: (): Layout => layouts.current,
    applied: (group: GroupId) => replicas.get(group)?.applied,
    send: (to: NodeId, message: PeerMessage): void => loop.send(to, message),
    sendToLeader: upcalls.sendToLeader,
    heartbeatDelayMs: () => heartbeats.delayMs,
    incarnationOf: (node: NodeId) => heartbeats.incarnationOf(node),
    isAlive: (node: NodeId) => !heartbeats.suspects.has(node),
    seesLeader: (group: GroupId) => (replicas.get(group)?.leader ?? 0) !== 0,
    trailsLeader,
    isAvailable: (node: NodeId) => liveness.isAvailable(node),
    isDelayed: (node: NodeId) => heartbeats.healthOf(node).backlog.isDelayed,
  };
}
