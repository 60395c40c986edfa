/** Layer 1 of a member's components: its layout, its set of replicas, and what it knows of its peers. */
import type { Layout, NodeId } from '@kvorum/common';
import { LayoutManager } from '../../../cluster/membership/layout-manager.ts';
import { LearnerGroups } from '../../../cluster/membership/learner-groups.ts';
import { VersionRaise } from '../../../cluster/membership/version-raise.ts';
import { ClockWatch } from '../../../cluster/peers/clock-watch.ts';
import { Complaints } from '../../../cluster/peers/complaints.ts';
import { DiskSpeed } from '../../../cluster/peers/disk-speed.ts';
import { Heartbeats } from '../../../cluster/peers/heartbeats.ts';
import { PeerLiveness } from '../../../cluster/peers/liveness.ts';
import { ReadStalls } from '../../../cluster/peers/read-stalls.ts';
import type { PeerMessage } from '../../../messages/peer-protocol.ts';
import { ReplicaSet } from '../../../hosting/replica-set.ts';
import type { Wiring } from './wiring.ts';

export type MembershipComponents = ReturnType<typeof wireMembership>;

export function wireMembership({ ports, options, loop, upcalls }: Wiring) {
  const { clock, logger } = ports;
  const { self, instance, measures } = options;
  const send = (to: NodeId, message: PeerMessage): void => loop.send(to, message);
  const layout = (): Layout => layouts.current;
  const groupPeers = (): readonly NodeId[] => liveness.groupPeers;

  const setHost = {
    self,
    instance,
    create: upcalls.createReplica,
    onClosed: upcalls.onReplicaClosed,
    whenCommitted: (done: () => void) => loop.whenCommitted(done),
  };
  const set = new ReplicaSet(ports, setHost, options.layout);
  const { replicas } = set;
  const learning = new LearnerGroups(options.learning, {
    self,
    layout,
    submit: (request, reply) => upcalls.sendToLeader(request, { reply }),
    onLearnt: options.onLearnt,
  });

  const clocks = new ClockWatch(clock, logger, { send });
  const heartbeatHost = {
    send,
    onHeartbeatRound: upcalls.onHeartbeatRound,
    onRoundTrip: (ms: number) => measures.heartbeatRoundTrip.observe(ms / 1000),
    onSuspected: () => measures.suspicions.add(1),
  };
  const heartbeats = new Heartbeats(clock, logger, [], heartbeatHost, options.settings.timings);
  const readStalls = new ReadStalls(ports.stateStorage);
  const diskSpeed = new DiskSpeed(clock, logger, { heartbeats, loop, readStalls, groupPeers, send });
  loop.onSynced = (ms, rounds) => diskSpeed.onSynced(ms, rounds);
  const isDiskSlow = (): boolean => diskSpeed.isSlow;
  const liveness = new PeerLiveness(options, { heartbeats, replicas, layout, send, isDiskSlow });
  const complaints = new Complaints(clock, { heartbeats, groupPeers, send });

  const layouts = new LayoutManager(ports, options, {
    replicas,
    heartbeats,
    isUpToDate: (node) => (node === self ? learning.isEmpty : liveness.isAvailable(node)),
    submit: upcalls.sendToLeader,
    connect: upcalls.connect,
    onAdopted: upcalls.onLayoutAdopted,
  });
  const raise = new VersionRaise(logger, { self, set, layouts, liveness, raiseFormat: options.onRaise });
  return { set, learning, clocks, heartbeats, diskSpeed, liveness, complaints, layouts, raise };
}
