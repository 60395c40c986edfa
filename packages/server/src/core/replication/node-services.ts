/**
 * What a node provides to a log replica beyond the public `ReplicaSeat`: watches, budgets, and the cluster settings
 * that entries carry.
 */
import type { NodeId } from '@kvorum/common';
import type { ReadBudget } from '../messages/read-budget.ts';
import type { TimeMessage } from '../messages/time-protocol.ts';
import type { EntryHeader } from '../state/batch.ts';
import type { ChangeSink } from '../state/change-sink.ts';
import { unwatched } from '../state/change-sink.ts';
import type { GroupCounts } from '../support/group-limits.ts';
import type { ReadScheduler } from '../scheduling/read-scheduler.ts';
import type { ClockReading } from '../storage/time-stamp.ts';
import type { WorkBudget } from '../scheduling/work-budget.ts';

export interface NodeServices extends GroupCounts {
  /** Takes the changes of the applied state. */
  readonly changes: ChangeSink;
  /** Whether something on this node follows the applied state, so that a follower must apply entries at once. */
  readonly isObserved: () => boolean;
  /** Asks for a step without an input, because data has been loaded. */
  readonly wake: () => void;
  /** The budget that the reply to a read is charged to; undefined if there is none. */
  readonly budgetOf: (ticket: number) => ReadBudget | undefined;
  /** Shares the node's time among the reads of all groups. A replica outside a node creates its own. @internal */
  readonly readScheduler?: ReadScheduler;
  /** The header of the entries that are proposed now. Without headers, the group keeps no history. */
  readonly header: (downtime: Pick<EntryHeader, 'creditMs' | 'lostMs'>) => EntryHeader | undefined;
  /** Whether entries carry credits for downtime. Those of the metadata group, which has no TTLs, do not. */
  readonly countsDowntime: boolean;
  /** The node's wall clock, which measures the downtime of a restart. */
  readonly wallMs: () => number;
  /** The total time for which the machine was suspended, which the monotonic clock does not count. */
  readonly suspendedMs: () => number;
  /** The node's clock for the group from which this one has split, if this one may start from it. */
  readonly parentClock: () => ClockReading | undefined;
  readonly sendTime: (to: NodeId, message: TimeMessage) => void;
  /** Logs the downtime that the cap has cut from a credit, because a restart clears the status. */
  readonly logUncredited: (uncreditedMs: number) => void;
  /** The `spareBytes` of that header. */
  readonly spareForHistory: () => number | undefined;
  /** The `shares` of that header; 0 if there is none. */
  readonly historyShares: () => number;
  /** Whether the tombstones of a mass expiry would use up a disk reserve. */
  readonly shouldPaceExpiry: () => boolean;
  /** The number of the node's groups that have overdue keys, led or followed. */
  readonly overdueGroups: () => number;
  /** Whether the node's groups together have so much unwritten data that a follower must wait. */
  readonly isDiskBehind: () => boolean;
  /** Whether the node has memory for what further entries may write. If not, it wakes the replica after a flush. */
  readonly mayApply: () => boolean;
  /** Whether the shadows for a cut to these counts are ready. If not, the node builds them and wakes the replica. */
  readonly prepareCut: (counts: readonly number[]) => boolean;
  /** Whether the preparation of a split delays or doubles the replica's flushes. */
  readonly isPreparingSplit: () => boolean;
  /** Whether the replica may install a replica snapshot that has passed this higher number of splits. */
  readonly maySkipTo: (splits: number) => boolean;
  /** The memory of the keys that large transactions hold in all groups. @internal */
  readonly prolongations?: { bytes: number };
  /** Spreads costly entries of the node's groups over turns. */
  readonly workBudget: Pick<WorkBudget, 'postpones' | 'charge' | 'costMs' | 'onRequest' | 'isIdle'>;
}

/**
 * The services of a replica outside a node: it has no limits, no history and no watches, and applies entries at once.
 */
export const noServices: NodeServices = {
  changes: unwatched,
  isObserved: () => true,
  wake: () => undefined,
  budgetOf: () => undefined,
  header: () => undefined,
  countsDowntime: false,
  wallMs: () => 0,
  suspendedMs: () => 0,
  parentClock: () => undefined,
  sendTime: () => undefined,
  logUncredited: () => undefined,
  spareForHistory: () => undefined,
  historyShares: () => 0,
  shouldPaceExpiry: () => false,
  overdueGroups: () => 0,
  isDiskBehind: () => false,
  mayApply: () => true,
  prepareCut: () => false,
  isPreparingSplit: () => false,
  maySkipTo: () => true,
  partitions: () => Infinity,
  hostedGroups: () => 1,
  workBudget: { postpones: () => false, charge: () => undefined, costMs: 0, onRequest: () => undefined, isIdle: false },
};
