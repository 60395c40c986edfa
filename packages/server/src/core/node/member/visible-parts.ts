/** What the rest of a node may use of a member's parts, mostly for its status and its metrics. */
import type { NodeId } from '@kvorum/common';
import type { ErasureStatus, NodeStatus, QuotaStatus } from '@kvorum/common/internal';
import type { ClockWatch } from '../../cluster/peers/clock-watch.ts';
import type { Heartbeats } from '../../cluster/peers/heartbeats.ts';
import type { Verdict } from '../../cluster/peers/peer-health.ts';
import type { ClusterSnapshots } from '../../features/snapshots/cluster-snapshots.ts';
import type { NodeFitness } from './node-fitness.ts';

export interface VisibleParts {
  readonly clocks: Pick<ClockWatch, 'offsetMsOf'>;
  readonly complaints: { readonly isShunned: boolean };
  readonly disk: { readonly isImpaired: boolean; readonly isSlowOrHung: boolean };
  readonly diskSpeed: { readonly status: NodeStatus['slowDisk'] };
  readonly eraser: { readonly status: ErasureStatus | undefined };
  readonly fitness: Pick<NodeFitness, 'reachesQuorum' | 'hasCaughtUp' | 'isNewcomer' | 'isCaughtUp'>;
  readonly heartbeats: Pick<Heartbeats, 'healthOf' | 'hasEnded'>;
  readonly liveness: { verdictOf(node: NodeId, nowMs: number): Verdict; announceLargeRequest(): void };
  readonly quotaGuard: { readonly status: QuotaStatus[] };
  readonly rebuildGuard: { readonly obstacle: string | undefined };
  readonly snapshots: Pick<ClusterSnapshots, 'open' | 'read'>;
}
