/**
 * Every bound of the system. A limit is part of the contract: going over it gives a typed error that names it, never memory
 * without bound.
 *
 * Bounds of the formats are constants, because both ends of a connection and every reader of a disk must agree on them. All
 * others are values: the composition root hands one object of them down, and a simulation or a test hands down smaller ones.
 */

/** One websocket message, on every link. */
export const FRAME_BYTES_MAX = 8 * 1024 * 1024;
/** Requests in one client frame. */
export const REQUESTS_PER_FRAME_MAX = 4096;
/** Commands and gets in all of them together: each is looked at before the node does anything else. */
export const OPERATIONS_PER_FRAME_MAX = 65_536;
/** Commands or gets in one request: those of a client's turn for one group. */
export const COMMANDS_PER_REQUEST_MAX = 1024;
/** What they weigh together, if there are several: they share the fate of one request, and take the place of one log entry. */
export const COMMAND_BYTES_PER_REQUEST_MAX = 64 * 1024;
/** Groups that hold keys. */
export const PARTITIONS_MAX = 1024;
export const NODES_MAX = 256;

export const defaultLimits = {
  keyBytesMax: 1024,
  valueBytesMax: 1024 * 1024,
  /** Unanswered requests of one client connection; the ones above are refused as busy. */
  requestsPerConnectionMax: 8192,
  /** What the unanswered commands of one connection weigh, and those of all together; more are refused as busy. */
  pendingBytesPerConnectionMax: 16 * 1024 * 1024,
  pendingBytesPerNodeMax: 64 * 1024 * 1024,
  /** Client connections of one node; the ones above are refused with a reason. */
  clientConnectionsMax: 4096,
  /** Replies that a client has not taken off its connection; above it the connection is closed. */
  clientBacklogBytesMax: 16 * 1024 * 1024,
  /** Frames queued for one peer; above it frames are dropped, which the protocol repairs. */
  peerBacklogBytesMax: 32 * 1024 * 1024,
  /** Proposals of one group that are not decided yet; above it new ones are refused as busy. */
  pendingBytesPerGroupMax: 4 * 1024 * 1024,
  pendingCommandsPerGroupMax: 16_384,
  pendingReadsPerGroupMax: 65_536,
  /** Values that one group reads for its clients before the other work of the node has its turn. */
  readBytesPerTurnMax: 4 * 1024 * 1024,
  /** The reply to a block of gets ends with the value that takes it to this size. */
  readBytesPerReplyMax: 256 * 1024,
  /** Entries that all groups of a node together apply before that: after a restart there are many. */
  applyBytesPerTurnMax: 1024 * 1024,
  /** Commands that share one log entry. */
  entryBytesMax: 1024 * 1024 + 64 * 1024,
  entryCommandsMax: 4096,
  /** Entries of one consensus message. */
  messageEntryBytesMax: 2 * 1024 * 1024,
  /** Accept messages that a follower has not answered yet. */
  acceptsInFlightMax: 64,
  /** Of what two members find to differ that only keep what was written last, in one go; the rest is found to differ again. */
  repairBytesMax: 1024 * 1024,
  /** Of one file of the write-ahead log, unless a commit is larger. */
  logSegmentBytes: 8 * 1024 * 1024,
  /** Log entries kept behind what is durably applied, so that a slow follower needs no snapshot. */
  retainedEntriesMax: 4096,
  retainedBytesMax: 2 * 1024 * 1024,
  /**
   * So much applied data of a group is written to the state storage though more is applied all the while. More of it makes
   * each write cheaper, since many keys change again, and a restart slower, which applies it again.
   */
  flushBytes: 4 * 1024 * 1024,
  /** Once all groups of a node together have so much, the one that has most is written: it bounds what a restart applies, and groups take turns. */
  flushBytesPerNode: 24 * 1024 * 1024,
  /** Records of the state storage that are in memory and its journal, before they become a file of their own. */
  memoryTableBytes: 1024 * 1024,
  /** What the state storage keeps of what was read lately, so that it need not be read again. */
  blockCacheBytes: 64 * 1024 * 1024,
  /** What a node keeps of the small records that clients read lately, so that they need not be searched again. */
  recordCacheBytes: 16 * 1024 * 1024,
  /** Applied data that is not in the state storage yet; above it writes are refused as busy. */
  unflushedBytesMax: 64 * 1024 * 1024,
  snapshotChunkBytes: 64 * 1024,
  /** States that one node fetches at a time: the others go on by their logs meanwhile, or wait. */
  snapshotFetchesMax: 1,
  /** The most that a node writes of fetched states, so that there is room left on its disk and its links for what clients ask for. */
  snapshotBytesPerSecond: 8 * 1024 * 1024,
  /** Groups that one node streams to clients at a time, for backups; each keeps old pages of the storage in use. */
  exportsMax: 16,
  /** What is read of the storage for one page of them. */
  exportPageBytes: 64 * 1024,
  /** Log kept for a replica that is fetching a snapshot, so that it can go on by entries afterwards. */
  retainedForSnapshotBytesMax: 256 * 1024 * 1024,
  /** Open client sessions of one group; the one that was used least recently makes room. */
  sessionsPerGroupMax: 10_000,
  /** Replies kept for the retries of one session; above it its commands are refused as busy until it took some. */
  replyBytesPerSessionMax: 1024 * 1024,
  /** Replies kept for retries, all sessions of a group together. */
  sessionReplyBytesMax: 32 * 1024 * 1024,
  /** How far above its floor a session's sequences may run. */
  sessionWindowMax: 16_384,
  /** Groups of a node that are measured each for itself; of more, the hottest quarter of that many, and the others together. */
  measuredGroupsMax: 256,
  /** What the server's log has lines of at a time whose repetitions are counted, each for itself; more share a count. */
  loggedSubjectsMax: 4096,
  /** Hops of a forwarded request: to the leader, by way of one node that can reach it. */
  forwardHopsMax: 2,
};

export type Limits = { readonly [Name in keyof typeof defaultLimits]: number };
