import type { Scenario } from '../run/run.ts';
import { aimed } from './aimed.ts';
import { busyMachine, distantNodes, formation, littleUnflushed, manyNodes, steadyLoad } from './calm.ts';
import { chaos, chaosLearners } from './chaos.ts';
import { chaosCoordination, chaosSingleLeader, chaosTransactions } from './chaos-coordination.ts';
import { chaosDefaultShape } from './chaos-default-shape.ts';
import { chaosElastic, chaosQuotas } from './chaos-elastic.ts';
import { chaosSplits } from './chaos-splits.ts';
import { coincidences } from './coincidences.ts';
import { contention } from './contention.ts';
import { largeTransactions } from './large-transactions.ts';
import {
  followerCrash,
  leaderCrash,
  followersDie,
  majorityLoss,
  olderCopy,
  repairedDisk,
  replacedNode,
  twoReplacedNodes,
  restartOfAll,
  rollingRestart,
  snapshotCatchUp,
  stalledDisk,
} from './crashes.ts';
import { disturbedSplits } from './disturbed-splits.ts';
import { downtime } from './downtime.ts';
import { elasticity } from './elasticity.ts';
import { fullQuotas } from './full-quotas.ts';
import { flappingNode, halfDeadNode, lossyClientLinks, slowDiskLeader } from './half-dead.ts';
import { hostLoss } from './host-loss.ts';
import { identity } from './identity.ts';
import { idleExpiry } from './idle-expiry.ts';
import { leadersComeHome, shutdown, standstills } from './leaders.ts';
import { readLevels } from './levels.ts';
import { limits } from './limits.ts';
import { manyCallers } from './many-callers.ts';
import { manyReaders } from './many-readers.ts';
import { exactlyOnce, lossAndDuplication } from './messages.ts';
import { partialPartitions, symmetricPartition } from './partitions.ts';
import { power } from './power.ts';
import { protocols } from './protocols.ts';
import { recoveries } from './recovery.ts';
import { removedLeader } from './removed-leader.ts';
import { routing } from './routing.ts';
import { seeds } from './seeds.ts';
import { fullBacklog, overload, singleFaults, slowReader } from './single-faults.ts';
import { singleLeader } from './single-leader.ts';
import { lowBandwidth } from './low-bandwidth.ts';
import { massExpiry } from './mass-expiry.ts';
import { laggingBarriers, slowBarriers, slowRounds } from './slow-barriers.ts';
import { slowFollower } from './slow-follower.ts';
import { slowReads } from './slow-reads.ts';
import { interruptedTransfer } from './transfers.ts';

export const scenarios: readonly Scenario[] = [
  formation,
  seeds,
  steadyLoad,
  littleUnflushed,
  manyNodes,
  distantNodes,
  busyMachine,
  leaderCrash,
  followerCrash,
  snapshotCatchUp,
  interruptedTransfer,
  rollingRestart,
  restartOfAll,
  followersDie,
  majorityLoss,
  olderCopy,
  repairedDisk,
  replacedNode,
  twoReplacedNodes,
  stalledDisk,
  leadersComeHome,
  shutdown,
  standstills,
  halfDeadNode,
  slowDiskLeader,
  lossyClientLinks,
  flappingNode,
  ...singleLeader,
  symmetricPartition,
  ...partialPartitions,
  lossAndDuplication,
  exactlyOnce,
  manyCallers,
  manyReaders,
  ...singleFaults,
  overload,
  slowReader,
  slowFollower,
  slowReads,
  lowBandwidth,
  fullBacklog,
  ...routing,
  ...identity,
  ...aimed,
  ...power,
  ...coincidences,
  ...chaos,
  chaosLearners,
  chaosElastic,
  chaosQuotas,
  chaosCoordination,
  chaosTransactions,
  chaosSingleLeader,
  ...chaosSplits,
  ...chaosDefaultShape,
  ...disturbedSplits,
  contention,
  largeTransactions,
  slowBarriers,
  laggingBarriers,
  slowRounds,
  massExpiry,
  idleExpiry,
  downtime,
  fullQuotas,
  ...elasticity,
  hostLoss,
  removedLeader,
  ...recoveries,
  limits,
  ...readLevels,
  ...protocols,
];
