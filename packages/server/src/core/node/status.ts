/**
 * The status report of a node. Stateless.
 */
import type { PeerTransport, SecurityStatus } from '@kvorum/common';
import { clusterVersionOf, formatAddress, keysWith, METADATA_GROUP, NO_KEY } from '@kvorum/common';
import type { NodeStatus, ReplicaFigures, RevertReach } from '@kvorum/common/internal';
import { BACKUP_RECORD_GROUP } from '@kvorum/common/internal';
import type { Ballot } from '@kvorum/consensus';
import { symptomsOf } from '../cluster/peers/peer-health.ts';
import type { LocalNode } from './lifecycle/local-node.ts';
import type { NodeOptions } from './node-options.ts';
import type { ClientEndpoint } from '../requests/client-endpoint.ts';
import type { CoordinationView } from '../state/key-value-machine.ts';
import { restoreMarkerOf } from '../state/key-value/restore-table.ts';
import type { DiskSpace } from '../storage/storage-ports.ts';
import { NEWEST_VERSION } from '../layout/cluster-version.ts';

interface OtherComponents {
  readonly joinProblem: string | undefined;
  readonly diskFull: boolean;
  readonly space: DiskSpace | undefined;
  readonly stopping: boolean;
  readonly security: SecurityStatus;
  readonly wallMs: number;
  readonly monotonicMs: number;
}

export function nodeStatus(
  { identity, state, role, isRemoved, groups, knownLayout, awaitedRaise }: LocalNode,
  options: Pick<NodeOptions, 'address' | 'release' | 'zone'>,
  endpoint: Pick<ClientEndpoint, 'connections' | 'badFrames'>,
  transport: Pick<PeerTransport, 'protocolVersionOf'>,
  { joinProblem, diskFull, space, stopping, security, wallMs, monotonicMs }: OtherComponents,
): NodeStatus {
  const formation = state.type === 'new' ? state.formation : undefined;
  const { node, clusterId, instance, incarnation } = identity;
  const components = groups?.components;
  return {
    node,
    clusterId,
    instance,
    address: formatAddress(options.address),
    zone: options.zone,
    state: role === 'new' || role === 'joining' ? 'forming' : isRemoved ? 'removed' : role,
    joinProblem,
    release: options.release,
    clusterVersion: knownLayout && clusterVersionOf(knownLayout),
    clusterVersionMax: NEWEST_VERSION.number,
    incarnation,
    epoch: groups?.layout.epoch ?? 0,
    present: formation?.roster.length,
    wanted: formation?.wanted,
    nodes: groups?.layout.nodes.map((entry) => ({
      id: entry.id,
      address: formatAddress(entry.address),
      zone: entry.zone,
      leaving: entry.leaving,
      suspected: groups.suspects(entry.id),
      ...symptomsOf(groups.components.heartbeats.healthOf(entry.id), monotonicMs),
      peerProtocol: transport.protocolVersionOf?.(entry.id) || undefined,
      clockOffsetMs: groups.components.clocks.offsetMsOf(entry.id),
    })),
    heartbeatDelayMs: groups?.heartbeatDelayMs,
    diskStalled: groups?.isDiskStalled ?? false,
    diskFull,
    diskLow: space?.isLow ?? false,
    slowDisk: components?.diskSpeed.status,
    erratic: components?.complaints.isShunned || undefined,
    stopping,
    reachesQuorum: components && awaitedRaise === undefined && components.fitness.reachesQuorum,
    caughtUpSinceStart: components?.fitness.hasCaughtUp,
    newcomer: components?.fitness.isNewcomer || undefined,
    ...components?.features.status,
    security,
    clients: endpoint.connections,
    badFrames: endpoint.badFrames + (groups?.badFrames ?? 0),
    groups: [...(groups?.replicas.values() ?? [])].map((replica) => ({
      group: replica.group,
      protocol: replica.protocol.name,
      members: replica.members,
      configuration: replica.log.configuration?.number,
      voters: replica.log.configuration?.members,
      voting: replica.isVoter,
      caughtUp: replica.members.includes(node) ? components?.fitness.isCaughtUp(replica) : undefined,
      keysRevision: replica.applied.coordination?.keysRevision(replica.applied.revision, 'all'),
      historyLimits: replica.applied.historyLimits,
      hiddenKeysRevision: replica.applied.coordination?.keysRevision(replica.applied.revision, 'hidden'),
      acceptedBallot: ballotFields(replica.log.acceptedBallot),
      copiedBytes: groups?.copiedBytesOf(replica.group),
      splits: replica.applied.splits || undefined,
      ...(replica.describe() as ReplicaFigures),
      restore: restoreMarkerOf(replica.applied),
      backup:
        replica.group === BACKUP_RECORD_GROUP ? replica.applied.coordination?.backups.statusAt(wallMs) : undefined,
      revert: replica.group !== METADATA_GROUP ? revertReachOf(replica.applied.coordination) : undefined,
    })),
  };
}

function revertReachOf(state: CoordinationView | undefined): RevertReach | undefined {
  if (state === undefined) return undefined;
  const { sinceMs, bornMs, nowMs } = state.history.view.reachOf(keysWith(NO_KEY));
  // The reach begins in the future while nothing is recorded, and after the leaders' clocks have stepped back.
  return { sinceMs: sinceMs > nowMs ? null : sinceMs, bornMs };
}

function ballotFields(ballot: Ballot | undefined): number[] | undefined {
  return ballot && [ballot.number, ballot.priority, ballot.node];
}
