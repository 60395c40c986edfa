/**
 * Every bound of the system. Exceeding one gives a typed error that names it, never unbounded memory.
 * docs/reference/limits.md is generated from the comments below.
 *
 * Bounds of the formats are constants, because both ends of a connection and every reader of a disk must agree on them.
 * All others are settings: the composition root passes them down, and simulations and tests pass smaller ones.
 */

/** Size of one WebSocket message, on every link. */
export const FRAME_BYTES_MAX = 8 * 1024 * 1024;
/** Requests in one client frame. */
export const REQUESTS_PER_FRAME_MAX = 4096;
/** Commands and gets in one client frame. The node validates all of them in one turn. */
export const OPERATIONS_PER_FRAME_MAX = 65_536;
/** Commands or gets in one batch. */
export const COMMANDS_PER_REQUEST_MAX = 1024;
/** Size of a batch of several commands or gets. A batch succeeds or fails as one request. */
export const COMMAND_BYTES_PER_REQUEST_MAX = 64 * 1024;
/** Partitions of a cluster. */
export const PARTITIONS_MAX = 1024;
/** Quotas in a cluster. @internal */
export const QUOTAS_MAX = 256;
/** The size of a quota's prefix. @internal */
export const QUOTA_PREFIX_BYTES_MAX = 256;
/** Nodes of a cluster. */
export const NODES_MAX = 256;
/** Size of a zone label. @internal */
export const ZONE_BYTES_MAX = 64;
/** Checks in one transaction. @internal */
export const TRANSACTION_CHECKS_MAX = 1000;
/** Operations in one transaction. @internal */
export const TRANSACTION_OPERATIONS_MAX = 1000;
/** Keys and values in one transaction, and in its reply. @internal */
export const TRANSACTION_BYTES_MAX = 1024 * 1024 + 64 * 1024;
/** Checks, and likewise operations, in an extended transaction. @internal */
export const EXTENDED_TRANSACTION_STEPS_MAX = 16_000;
/**
 * Values, twice the keys, and 72 bytes for each step of such a transaction. With the replies of other partitions it
 * must fit into half a frame.
 *
 * @internal
 */
export const EXTENDED_TRANSACTION_BYTES_MAX = 2944 * 1024;
/** Values that the checks and operations of one transaction look at. @internal */
export const TRANSACTION_READ_BYTES_MAX = 32 * 1024 * 1024;
/** Entries of one record in one index. @internal */
export const INDEX_ENTRIES_PER_RECORD_MAX = 1000;
/** Partitions in one transaction, which is as many as a cluster can have. @internal */
export const TRANSACTION_PARTITIONS_MAX = 1024;
/** Parts of a large transaction, with room for a partly filled one in each partition. @internal */
export const TRANSACTION_PARTS_MAX = 1024 + PARTITIONS_MAX;
/** Transactions across partitions that are open in one partition. @internal */
export const INTENTS_PER_GROUP_MAX = 4096;
/** Keys and values of those transactions in one partition. @internal */
export const INTENT_BYTES_PER_GROUP_MAX = 16 * 1024 * 1024;
/** Time for which a transaction holds its reservation, from the grant on. @internal */
export const RESERVATION_MS = 800;
/** Keys that one batch of a prefix delete removes. @internal */
export const DELETE_RANGE_KEYS_MAX = 1000;
/** A batch of a prefix delete ends with the key and value that reach this size. @internal */
export const DELETE_RANGE_BYTES_MAX = 1024 * 1024;
/** Shortest TTL of a key, except on the Redis port. @internal */
export const KEY_TTL_MS_MIN = 100;
/** Longest TTL of a key: 10,000 years. @internal */
export const KEY_TTL_MS_MAX = 10_000 * 365 * 24 * 60 * 60 * 1000;
/** Shortest TTL of a lease or lock. @internal */
export const LEASE_TTL_MS_MIN = 1000;
/** Longest TTL of a lease or lock: one day. @internal */
export const LEASE_TTL_MS_MAX = 24 * 60 * 60 * 1000;
/**
 * Leases and lock claims in one partition, per share. A lease counts in each partition where it has keys, and no longer
 * after a split.
 *
 * @internal
 */
export const LEASES_PER_GROUP_MAX = 20_000;
/** Keys of one lease in one partition, per share. @internal */
export const LEASE_KEYS_MAX = 1000;
/** Partitions, besides its home, in which one lease has keys. No cluster has more. @internal */
export const LEASE_PARTS_MAX = 1024;
/** Keys with a lease in one partition, per share, each counted as its name plus 128 bytes. @internal */
export const LEASED_BYTES_PER_GROUP_MAX = 64 * 1024 * 1024;
/** Leases in one renewal command, or in one page of a list. @internal */
export const LEASES_PER_COMMAND_MAX = 1000;
/** How long a group keeps a change in its history, unless an admin has set another age. */
export const HISTORY_AGE_MS_DEFAULT = 24 * 60 * 60 * 1000;
/** The shortest age that an admin can set for the history. */
export const HISTORY_AGE_MS_MIN = 1000;
/** The longest age that an admin can set for the history. */
export const HISTORY_AGE_MS_MAX = 366 * 24 * 60 * 60 * 1000;
/** The history of all partitions together, unless an admin has set another size. */
export const HISTORY_BYTES_DEFAULT = 1024 * 1024 * 1024;
/** The smallest size that a client sets for the history. A smaller one is more likely meant in another unit. */
export const HISTORY_BYTES_MIN = 1024 * 1024;
/** The largest size that an admin can set for the history. */
export const HISTORY_BYTES_MAX = 1024 * 1024 * 1024 * 1024;
/** Prefixes in each list of the history: those that always keep previous values, and those without history. */
export const HISTORY_PREFIXES_MAX = 32;
/**
 * How long a Redis gateway uses the prefixes with previous values that it has read. A change of them waits as long.
 *
 * @internal
 */
export const KEPT_PREFIXES_MS = 100;
/** One such prefix. */
export const HISTORY_PREFIX_BYTES_MAX = 256;
/** How long an interrupted revert of a prefix holds the history, and how far a hold extends the history's age. */
export const HISTORY_HOLD_MS = 60 * 60 * 1000;
/** The history's times follow the fastest clock, unless that is further ahead of a leader's clock than this. */
export const HISTORY_SKEW_MS_MAX = 15 * 60 * 1000;
/** Permits of a semaphore. @internal */
export const LOCK_PERMITS_MAX = 1000;
/** Size of the value of a lock claim, such as that of an election's candidate. @internal */
export const LOCK_VALUE_BYTES_MAX = 1024;
/** Size of the label of a lock claim, in UTF-8. @internal */
export const LOCK_LABEL_BYTES_MAX = 256;
/** Size of an `Idempotency-Key` header. @internal */
export const IDEMPOTENCY_KEY_BYTES_MAX = 1024;
/**
 * Time for which the result of a write with an idempotency key is kept: ten minutes, not counting outages. @internal
 */
export const IDEMPOTENCY_RETENTION_MS = 10 * 60 * 1000;
/** Highest revision that a restore or recovery jumps from. @internal */
export const FENCE_REVISION_MAX = 2 ** 52;

export const defaultLimits = {
  /** Size of a key. */
  keyBytesMax: 1024,
  /** Size of a value. */
  valueBytesMax: 1024 * 1024,
  /** Requests in flight on one client connection. Further ones are refused as `busy`. */
  requestsPerConnectionMax: 16_384,
  /** Commands in flight on one client connection. Further ones are refused as `busy`. */
  pendingBytesPerConnectionMax: 16 * 1024 * 1024,
  /** Commands in flight on all client connections of a node. Further ones are refused as `busy`. */
  pendingBytesPerNodeMax: 64 * 1024 * 1024,
  /** Client connections of one node (`--connections-max`). Further ones get HTTP status 503. */
  clientConnectionsMax: 4096,
  /** Replies that a client has not read. Beyond this, the server closes the connection. */
  clientBacklogBytesMax: 16 * 1024 * 1024,
  /**
   * Unsent replies of one client connection at which its reads are deferred. Also what one peer's forwarded reads get
   * in a turn.
   */
  readBytesPerConnectionMax: 2 * 1024 * 1024,
  /**
   * Unsent replies of all client connections at which reads are deferred. Connections with a large backlog share a
   * quarter of it.
   */
  readBytesPerNodeMax: 128 * 1024 * 1024,
  /**
   * Read requests that a node has in progress. Further ones are deferred, except the first of each connection and those
   * of a client below its share.
   */
  startedReadsPerNodeMax: 32_768,
  /** Deferred read requests of a node. Further ones are refused as `busy`, with the same exceptions. */
  deferredReadsPerNodeMax: 32_768,
  /**
   * Partly received frames of all clients. Beyond this, the server closes a sender of the client that holds the most.
   */
  unfinishedFrameBytesMax: 64 * 1024 * 1024,
  /** Progress that renews the timeout of an unfinished client frame or HTTP upload. A slower sender is disconnected. */
  transferBytesMin: 16 * 1024,
  /** Size of a JSON body in the HTTP API. */
  httpJsonBytesMax: 4 * 1024 * 1024,
  /**
   * Large request bodies that the HTTP API of a node holds, and likewise its large unread replies. Further ones get
   * HTTP status 503.
   */
  httpBufferedBytesMax: 64 * 1024 * 1024,
  /**
   * Listings that the HTTP API of a node serves at once, each with a page of every group. Other large reads are limited
   * in proportion.
   */
  httpListingsMax: 16,
  /**
   * Tokens that the HTTP API of a node serves at once, and as many for its Redis port. Further ones get HTTP status
   * 503, or `TRYAGAIN`.
   */
  httpClientsMax: 128,
  /** Open watches in the HTTP API of a node. Further ones get HTTP status 503. */
  httpEventStreamsMax: 512,
  /**
   * Unexecuted commands and unread replies of all Redis connections. From a quarter of this, large writers take turns.
   * Beyond it, the largest holder loses a connection.
   */
  redisBufferedBytesMax: 256 * 1024 * 1024,
  /**
   * Bounds what one Redis request reads or returns, and what all running ones read. A connection's commands wait at
   * this many unread bytes.
   */
  redisResultBytesMax: 32 * 1024 * 1024,
  /** Cached Lua scripts and SCAN cursors of the Redis port. */
  redisCacheBytes: 40 * 1024 * 1024,
  /**
   * Connections that are not a client's or a peer's: in a TCP, TLS or HTTP handshake, or used for probes and metrics. A
   * further one evicts the oldest.
   */
  pendingConnectionsMax: 1024,
  /** Frames queued for one peer. Further frames are dropped, and the protocol resends them. */
  peerBacklogBytesMax: 32 * 1024 * 1024,
  /** Replicas that are copied to one node at a time. Further moves wait. */
  movesPerNodeMax: 2,
  /** Shares that one group gets of the limits below that are stated per share. Each of P partitions gets 12 / P. */
  sharesPerGroupMax: 12,
  /**
   * Undecided commands of one group, per share. Several shares take at most half of `peerBacklogBytesMax`. Further
   * commands are refused as `busy`.
   */
  pendingBytesPerGroupMax: 4 * 1024 * 1024,
  /** Undecided commands of one group, by count and per share. */
  pendingCommandsPerGroupMax: 16_384,
  /** Reads waiting in one group, per share. Further ones are refused as `busy`. */
  pendingReadsPerGroupMax: 65_536,
  /** Values that a node reads in one turn of the event loop. */
  readBytesPerTurnMax: 2 * 1024 * 1024,
  /** The reply to a batch of gets ends with the value that reaches this size per share, up to four shares. */
  readBytesPerReplyMax: 256 * 1024,
  /** Log entries that all groups of a node apply in one turn. This bounds replay after a restart. */
  applyBytesPerTurnMax: 1024 * 1024,
  /**
   * Keys that one log entry expires, besides one for each write; fewer where they are slow to apply. After this many, a
   * turn postpones the entries that no request waits for.
   */
  expiriesPerTurnMax: 64,
  /** Commands in one log entry. */
  entryBytesMax: 1024 * 1024 + 64 * 1024,
  /** Commands in one log entry, by count. */
  entryCommandsMax: 4096,
  /** Log entries in one consensus message. */
  messageEntryBytesMax: 2 * 1024 * 1024,
  /** Accept messages in flight to one follower, per share. */
  acceptsInFlightMax: 64,
  /** Data that one round of anti-entropy transfers under `last-writer-wins`. */
  repairBytesMax: 1024 * 1024,
  /** Size of one WAL segment, unless a single write is larger. */
  logSegmentBytes: 8 * 1024 * 1024,
  /**
   * Applied log entries that a group keeps per share, so that a slow follower needs no replica snapshot. Trimming
   * starts at twice this.
   */
  retainedEntriesMax: 4096,
  /** Applied log entries that a group keeps per share, by size. */
  retainedBytesMax: 2 * 1024 * 1024,
  /** Applied log entries that all groups of a node keep. Each partition gets an equal part. */
  retainedBytesPerNodeMax: 1024 * 1024 * 1024,
  /** Applied data at which a busy group flushes. A larger value makes writes cheaper and restarts slower. */
  flushBytes: 4 * 1024 * 1024,
  /** Unflushed data of all groups at which the largest group flushes. This bounds replay after a restart. */
  flushBytesPerNode: 24 * 1024 * 1024,
  /** Size at which the memtable of an LSM tree becomes a table on disk. */
  memoryTableBytes: 1024 * 1024,
  /** Cache of LSM blocks. Index pages take up to half as much again. */
  blockCacheBytes: 64 * 1024 * 1024,
  /** Cache of small, recently read records, per node. */
  recordCacheBytes: 16 * 1024 * 1024,
  /** Applied data that is not flushed yet. Beyond this, writes are refused as `busy`. */
  unflushedBytesMax: 64 * 1024 * 1024,
  /**
   * Data of all groups that waits for the WAL or a flush. Leaders refuse large writes as `busy` at half of this; at all
   * of it, replicas wait before they apply entries.
   */
  unwrittenBytesPerNodeMax: 1024 * 1024 * 1024,
  /** Dead buffers at which the storage thread collects its garbage. */
  threadGarbageBytesMax: 64 * 1024 * 1024,
  /** Threads that read from a slow disk. */
  readerThreadsMax: 8,
  /** Size of one chunk of a replica snapshot. A part has as many chunks as the link carries promptly. */
  snapshotChunkBytes: 64 * 1024,
  /** Replica snapshots that one node receives at a time. */
  snapshotFetchesMax: 1,
  /**
   * Ceiling on the rate at which a node receives replica snapshots (`--transfer-rate`). The default is never reached.
   */
  snapshotBytesPerSecond: 16 * 1024 * 1024 * 1024,
  /** Groups that one node streams at a time for backups. Each stream keeps old tables on disk. */
  exportsMax: 16,
  /** Size of one page of such a stream. */
  exportPageBytes: 64 * 1024,
  /**
   * Open cluster snapshots; those that began together count as one. Each keeps old tables on disk and unflushed data in
   * memory.
   */
  clusterSnapshotsMax: 32,
  /** Watches of one client connection. Further ones are refused as `limit-exceeded`. */
  watchesPerConnectionMax: 10_000,
  /** Watches of one node. Further ones are refused as `busy`. */
  watchesPerNodeMax: 100_000,
  /** The groups of all watches of one node, added up. Further watches are refused as `busy`. */
  subscriptionsPerNodeMax: 500_000,
  /**
   * Memory for the change ring of one replica, per share. A watch with an older cursor reads from the history, and is
   * reset if no member has its changes.
   */
  watchHistoryBytesPerGroupMax: 16 * 1024 * 1024,
  /** Memory for the change rings of all replicas of a node. The largest rings are trimmed first. */
  watchHistoryBytesPerNodeMax: 64 * 1024 * 1024,
  /** Unsent watch events of one client connection at which its watches wait. */
  watchBacklogBytesMax: 256 * 1024,
  /** Watch events that a node sends in one turn of the event loop. Matching and each reply count as some bytes too. */
  watchBytesPerTurnMax: 1024 * 1024,
  /** Log kept for a member that is receiving a replica snapshot, so that it can catch up afterwards. */
  retainedForSnapshotBytesMax: 256 * 1024 * 1024,
  /** The most shares that one group gets of the limits on sessions. Replicas must agree on it. */
  sessionSharesMax: 12,
  /** Client sessions of one group, per share. The least recently used one is evicted. */
  sessionsPerGroupMax: 10_000,
  /** Replies kept for the retries of one session, per share. Beyond this, its commands are refused as `busy`. */
  replyBytesPerSessionMax: 1024 * 1024,
  /** Replies kept for the retries of all sessions of a group, per share. */
  sessionReplyBytesMax: 32 * 1024 * 1024,
  /**
   * Replies kept for retries in all partitions of a node, and likewise the sessions themselves. A leader writes its
   * group's share into entries, and sessions are evicted beyond it.
   */
  keptReplyBytesPerNodeMax: 1024 * 1024 * 1024,
  /** How far a session's sequence numbers may run ahead of its lowest pending one, per share. */
  sessionWindowMax: 16_384,
  /** Groups with metric series of their own. Beyond this, only the busiest quarter of this number have them. */
  measuredGroupsMax: 256,
  /** Subjects whose repeated log lines are counted separately. Further ones share one count. */
  loggedSubjectsMax: 4096,
  /** Hops of a forwarded request: to the leader, through one node that can reach it. */
  forwardHopsMax: 2,
};

export type Limits = { readonly [Name in keyof typeof defaultLimits]: number };
