/**
 * Divides a node's memory budget, and derives its limits from the shares. Stateless.
 *
 * Invariants: the shares add up to the budget; no limit that the state machine reads depends on it, so replicas with
 * different budgets compute the same results.
 */
import type { Limits } from '@kvorum/common';
import { defaultLimits } from '@kvorum/common';

const MIB = 1024 * 1024;
export const MEMORY_BYTES_MIN = 256 * MIB;
export const MEMORY_BYTES_DEFAULT = 1024 * MIB;

/**
 * Each share in MiB, at the smallest budget and at the default one. Other budgets are interpolated or extrapolated
 * linearly.
 */
const SHARES = {
  /** Node.js, the program, and the threads with their heaps. */
  runtime: [113, 153],
  /**
   * The storage thread's buffer for the records that a flush looks up: one and a half times `flushBytes`, and one more
   * record.
   */
  lookups: [7, 7],
  /**
   * Freed memory that the allocator keeps, what is allocated between two samples of the memory watch, and the storage
   * thread's copy of a large flush.
   */
  reserve: [46, 172],
  /** The main thread's objects, besides those below. */
  heap: [17, 26],
  /** The free buffers that are kept for the history's segments. */
  segmentPool: [1, 10],
  /** Blocks, index pages and records, in the ratio 4 : 2 : 1. */
  caches: [7, 112],
  watchHistory: [4, 32],
  logTails: [4, 52],
  unwritten: [12, 128],
  /** The backlog of a slow peer. */
  peers: [5, 32],
  commands: [3, 32],
  frames: [9, 32],
  replies: [4, 64],
  /** Uploads and downloads, half each. */
  http: [8, 64],
  /** Sockets, watches and pending reads, which are limited by count. */
  connections: [4, 32],
  redisBuffers: [5, 32],
  redisResults: [4, 32],
  redisCaches: [3, 12],
} as const;

export type MemoryPlan = Readonly<Record<keyof typeof SHARES, number>>;

/**
 * The multiple of its share that each client queue may take until memory is short. The queues are rarely full together.
 */
const OVERCOMMIT = 2;
/** The largest size of the caches. Beyond this, memory serves better as the system's page cache. */
const CACHE_BYTES_MAX = 1792 * MIB;
/** What a follower needs besides the leases themselves, to receive them in a replica snapshot and to end them. */
const BESIDE_LEASES_BYTES = 58 * MIB;

/** Returns 0 at the smallest budget, and 1 at the default. */
function scaleOf(budgetBytes: number): number {
  return Math.max(0, budgetBytes - MEMORY_BYTES_MIN) / (MEMORY_BYTES_DEFAULT - MEMORY_BYTES_MIN);
}

/** Returns the shares in bytes. A budget below the smallest gets the shares of the smallest. */
export function sharesOf(budgetBytes: number): MemoryPlan {
  const scale = scaleOf(budgetBytes);
  const entries = Object.entries(SHARES).map(([name, [low, high]]) => [name, (low + scale * (high - low)) * MIB]);
  return Object.fromEntries(entries) as MemoryPlan;
}

/** Returns how much the main thread may hold in its heap and buffers, garbage included. */
export function ceilingOf(budgetBytes: number): number {
  const { runtime, lookups, reserve } = sharesOf(budgetBytes);
  return Math.max(budgetBytes, MEMORY_BYTES_MIN) - runtime - lookups - reserve;
}

/** The most memory that leases may take. They have no share, and may displace all caches and queues. */
export function leaseBytesWithin(budgetBytes: number): number {
  return ceilingOf(budgetBytes) - BESIDE_LEASES_BYTES;
}

/** The limits that depend on the budget. Only the caches grow beyond their defaults. */
export function limitsWithin(budgetBytes: number, isShort = false): Partial<Limits> {
  const shares = sharesOf(budgetBytes);
  const overcommit = isShort ? 1 : OVERCOMMIT;
  const countShare = shares.connections / sharesOf(MEMORY_BYTES_DEFAULT).connections;
  const bounds: Partial<Limits> = {
    watchHistoryBytesPerNodeMax: shares.watchHistory,
    retainedBytesPerNodeMax: shares.logTails,
    retainedForSnapshotBytesMax: isShort ? shares.logTails : budgetBytes / 4,
    keptReplyBytesPerNodeMax: budgetBytes / 16,
    unwrittenBytesPerNodeMax: shares.unwritten,
    // Flushes begin well before writes are refused.
    flushBytesPerNode: (shares.unwritten * 3) / 16,
    flushBytes: shares.unwritten / 8,
    // Four shares are the work that each of three leaders has with twelve partitions.
    sharesPerGroupMax: 4 + 8 * scaleOf(budgetBytes),
    peerBacklogBytesMax: shares.peers,
    pendingBytesPerNodeMax: shares.commands * overcommit,
    pendingBytesPerConnectionMax: shares.commands,
    unfinishedFrameBytesMax: shares.frames * overcommit,
    readBytesPerNodeMax: shares.replies * overcommit,
    httpBufferedBytesMax: (shares.http / 2) * overcommit,
    watchesPerNodeMax: defaultLimits.watchesPerNodeMax * countShare,
    subscriptionsPerNodeMax: defaultLimits.subscriptionsPerNodeMax * countShare,
    httpEventStreamsMax: defaultLimits.httpEventStreamsMax * countShare,
    httpListingsMax: Math.max(1, defaultLimits.httpListingsMax * scaleOf(budgetBytes)),
    startedReadsPerNodeMax: defaultLimits.startedReadsPerNodeMax * countShare,
    deferredReadsPerNodeMax: defaultLimits.deferredReadsPerNodeMax * countShare,
    redisBufferedBytesMax: shares.redisBuffers * overcommit,
    redisResultBytesMax: shares.redisResults,
    redisCacheBytes: shares.redisCaches,
    readerThreadsMax: Math.max(1, defaultLimits.readerThreadsMax * scaleOf(budgetBytes)),
    threadGarbageBytesMax: (6 + 58 * scaleOf(budgetBytes)) * MIB,
  };
  const cachePart = Math.floor(Math.min(shares.caches, CACHE_BYTES_MAX) / 7);
  const limits = { blockCacheBytes: 4 * cachePart, recordCacheBytes: cachePart };
  for (const [name, bound] of Object.entries(bounds)) {
    const limit = Math.min(Math.ceil(bound), defaultLimits[name as keyof Limits]);
    Object.assign(limits, { [name]: limit });
  }
  return limits;
}

/** The default of `--connections-max`. */
export function connectionsWithin(budgetBytes: number): number {
  return Math.ceil(defaultLimits.clientConnectionsMax * Math.min(1, budgetBytes / MEMORY_BYTES_DEFAULT));
}
