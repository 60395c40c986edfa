/**
 * The random faults of `chaos`, with minimal limits and groups of one to five replicas. Keys and values have their
 * maximum size, and buffers have room for hardly more than one of them.
 */
import type { Limits } from '@kvorum/common';
import { defaultLimits } from '@kvorum/common';
import type { Scenario } from '../run/run.ts';
import type { RandomStream } from '../world/random-stream.ts';
import { passingStrikes, randomLoad, strikeAtRandom, strikes } from './chaos.ts';

/** The workload's key names and counter values are shorter than this. */
const KEY_BYTES_MIN = 12;
/** The overhead of a command in an entry, besides its key and values. */
const COMMAND_BYTES = 64;

export const limits: Scenario = {
  name: 'chaos-limits',
  summary: 'random faults in groups of one to five replicas, with minimal limits and maximum-size keys and values',
  nodes: 5,
  seconds: 60,
  mixed: true,
  shape(random) {
    const replication = random.int(1, 5);
    return { nodes: Math.max(2, replication + random.int(0, 2)), replication, partitions: random.int(1, 6) };
  },
  limits: smallestLimits,
  run(run) {
    const { replication } = run.world.options;
    const { keyBytesMax, valueBytesMax } = run.limits;
    // A group of one or two replicas cannot survive the loss of a node.
    const kinds = replication > 2 ? strikes : passingStrikes;
    strikeAtRandom(run, kinds, (random) => ({ ...randomLoad(random), longest: { keyBytesMax, valueBytesMax } }));
    // A group of one or two replicas is unavailable whenever a node is down.
    if (replication > 2) run.finish({ okShareMin: 0.15, faultyShareMin: 0.08, okRateMin: 0.15 });
    else run.finish({ okShareMin: 0.05, faultyShareMin: 0, okRateMin: 0.05 });
  },
};

/** These limits depend on each other, so they are always set together. */
const related = new Set([
  'sessionSharesMax',
  'keyBytesMax',
  'valueBytesMax',
  'retainedBytesMax',
  'retainedForSnapshotBytesMax',
]);

type SocketLimit =
  | 'clientConnectionsMax'
  | 'pendingConnectionsMax'
  | 'unfinishedFrameBytesMax'
  | 'transferBytesMin'
  | `${'http' | 'redis'}${string}`;
/** The limits that follow the memory budget of a process. */
type MemoryLimit =
  | 'sharesPerGroupMax'
  | 'retainedBytesPerNodeMax'
  | 'unwrittenBytesPerNodeMax'
  | 'keptReplyBytesPerNodeMax'
  | 'threadGarbageBytesMax'
  | 'readerThreadsMax';

/**
 * Sets each limit to a minimal value in half of the seeds. The simulator has no sockets, so their limits are omitted.
 * The scenario `half-open-connections` covers the limit on connections.
 */
function smallestLimits(random: RandomStream): Limits {
  const keyBytesMax = random.int(KEY_BYTES_MIN, 40);
  const valueBytesMax = random.int(KEY_BYTES_MIN, 300);
  const commandBytes = COMMAND_BYTES + keyBytesMax + 2 * valueBytesMax;
  const retainedBytesMax = random.int(1, 2000);
  const smallest: Omit<Limits, SocketLimit | MemoryLimit> = {
    keyBytesMax,
    valueBytesMax,
    requestsPerConnectionMax: random.int(1, 4),
    clientBacklogBytesMax: random.int(1, 500),
    peerBacklogBytesMax: random.int(1000, 10_000),
    pendingBytesPerGroupMax: commandBytes * random.int(1, 3),
    pendingCommandsPerGroupMax: random.int(1, 4),
    pendingReadsPerGroupMax: random.int(1, 4),
    readBytesPerTurnMax: random.int(1, 300),
    entryBytesMax: commandBytes,
    entryCommandsMax: random.int(1, 3),
    messageEntryBytesMax: random.int(1, 400),
    acceptsInFlightMax: random.int(1, 3),
    retainedEntriesMax: random.int(0, 20),
    retainedBytesMax,
    retainedForSnapshotBytesMax: retainedBytesMax + random.int(0, 2000),
    unflushedBytesMax: random.int(1, 1000),
    snapshotChunkBytes: random.int(1, 500),
    snapshotFetchesMax: 1,
    flushBytesPerNode: 2000,
    pendingBytesPerConnectionMax: 400,
    pendingBytesPerNodeMax: 800,
    snapshotBytesPerSecond: random.int(10_000, 1_000_000),
    sessionSharesMax: 1,
    sessionsPerGroupMax: random.int(3, 8),
    replyBytesPerSessionMax: random.int(1, 300),
    sessionReplyBytesMax: random.int(100, 3000),
    sessionWindowMax: random.int(1, 6),
    forwardHopsMax: random.int(1, 2),
    exportsMax: 1,
    clusterSnapshotsMax: 1,
    exportPageBytes: 1,
    flushBytes: random.int(1, 1000),
    measuredGroupsMax: random.int(1, 4),
    repairBytesMax: 1,
    logSegmentBytes: 1,
    memoryTableBytes: 1,
    blockCacheBytes: 1,
    loggedSubjectsMax: 1,
    applyBytesPerTurnMax: random.int(1, 1000),
    expiriesPerTurnMax: 1,
    readBytesPerReplyMax: 1,
    recordCacheBytes: 400,
    movesPerNodeMax: 1,
    readBytesPerConnectionMax: 20,
    readBytesPerNodeMax: 400,
    startedReadsPerNodeMax: 4,
    deferredReadsPerNodeMax: 2,
    watchesPerConnectionMax: 1,
    watchesPerNodeMax: 1,
    subscriptionsPerNodeMax: 1,
    watchHistoryBytesPerGroupMax: 1,
    watchHistoryBytesPerNodeMax: 1,
    watchBacklogBytesMax: 1,
    watchBytesPerTurnMax: 1,
  };
  const chosen = Object.entries(smallest).filter(([name]) => related.has(name) || random.chance(0.5));
  return { ...defaultLimits, ...Object.fromEntries(chosen) };
}
