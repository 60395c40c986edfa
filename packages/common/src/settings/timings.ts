/**
 * The timings of a node, which the composition root passes down. A timing that counts heartbeat rounds needs no timer,
 * because it is checked when a round ends.
 */
export const defaultTimings = {
  /** The interval between heartbeats (`--heartbeat-round`). It grows where replies take longer. */
  heartbeatRoundMs: 100,
  /** A peer that is silent for this long is suspected, and a suspected leader is replaced (`--election-timeout`). */
  electionTimeoutMs: 100,
  /** A false suspicion lengthens the heartbeat round by this much. */
  suspicionStepMs: 20,
  /**
   * A round may grow to this multiple of `heartbeatRoundMs`, or to `electionTimeoutMs`. Nodes with a longer round trip
   * do not serve.
   */
  suspicionFactorMax: 10,
  /** After this many rounds without a false suspicion, the round shrinks by one step. */
  calmRounds: 100,
  /** A peer connection that carries no byte for this many rounds is reopened. */
  peerSilenceRoundsMax: 30,
  /** The first pause before a broken peer connection is reopened. */
  redialMsMin: 50,
  /** The longest such pause. */
  redialMsMax: 1000,
  /**
   * For each stage of a peer's handshake, which takes up to two round trips. Counted from when the host name is
   * resolved.
   */
  handshakeTimeoutMs: 2000,
  /**
   * A node that does not answer for this long is superseded by another process with its data directory, or a copy of
   * it.
   */
  claimAnswerMsMax: 2000,
  /** A node at a new address keeps probing its former address for this long while that refuses connections. */
  claimRefusedMsMax: 2000,
  /** A node whose disk write takes more rounds than this does not lead. */
  stalledCommitRoundsMax: 10,
  /** The shortest interval between two transfers of a group to its preferred leader. */
  leaderTransferPauseMs: 10_000,
  /**
   * A node must answer for this long before it gets leadership back, because a new process is slow and may exit again.
   */
  leaderWarmUpMs: 2000,
  /**
   * That wait grows fourfold with each further failure as a leader, up to 64 times. It shrinks by one step after this
   * long without one.
   */
  leaderFailureMemoryMs: 5 * 60 * 1000,
  /**
   * A late heartbeat reply counts against its sender for this multiple of `heartbeatRoundMs`. Five of them cost a node
   * its leadership.
   */
  lateReplyRounds: 200,
  /** A node that has not answered for this long can be replaced. */
  lostAfterMs: 5000,
  /**
   * The replicas of a node that has not answered for so long are rebuilt on other nodes (`--dead-after`). 0 turns that
   * off.
   */
  deadAfterMs: 5 * 60 * 1000,
  /** How long self-healing copies nothing to a node that has reported a full disk. */
  fullDiskPauseMs: 5 * 60 * 1000,
  /** The timeout for deciding a change of the cluster. */
  changeAnswerMsMax: 5000,
  /** The interval at which a member asks a node that it has no link to for its layout. */
  layoutProbeMs: 1000,
  /** After this many rounds without any reply, a node asks the cluster whether it is still a member. */
  aloneRoundsMax: 20,
  /** The rounds that a candidate has to win its election. The first may end just after the election began. */
  roundsToLead: 2,
  /** The fewest rounds without an acknowledgement after which a leader treats the entries that it sent as lost. */
  stalledAcceptRoundsMax: 3,
  /** A Raft leader steps down after this many rounds without a quorum (CheckQuorum: Ongaro, 2014, section 6.2). */
  quorumLostRoundsMax: 2,
  /** Fast Paxos uses classic rounds for this many heartbeat rounds after a member was too slow for a fast one. */
  fastRoundPauseRounds: 10,
  /** The timeout of a forwarded request. It equals the time after which a client tries another node. */
  forwardRoundsMax: 10,
  /** How long a local read waits for its member to apply the revision that it needs. */
  localReadRoundsMax: 2,
  /** A duplicate of a forwarded request, or a late reply to one, is recognised for at least this many rounds. */
  forwardMemoryRounds: 100,
  /** A chunk of a replica snapshot is requested again after this many rounds. */
  snapshotRepeatRounds: 5,
  /** The transfer of a replica snapshot is abandoned after this many rounds without progress. */
  snapshotIdleRoundsMax: 50,
  /** An export or a cluster snapshot that its client does not read ends after this many rounds. */
  exportIdleRoundsMax: 600,
  /**
   * A leader waits at least this long for the coordinator of a cluster snapshot before it resumes its writes; longer on
   * slow links or under load.
   */
  snapshotPauseMsMin: 80,
  /**
   * A cluster snapshot pauses a leader's writes for at most this long, also if its coordinator fails. A backup's retry
   * may take two round trips.
   */
  snapshotPauseMsMax: 500,
  /** A cluster snapshot expires after this time, even if it is still being read. */
  snapshotLifetimeMsMax: 6 * 60 * 60 * 1000,
  /**
   * How long a watch waits for a member to confirm and reach its starting revision, before it must try another member.
   */
  watchStartMsMax: 1000,
  /**
   * An idle group flushes after this time, but with few changes only if the whole node is idle. It exceeds an election,
   * so that leaderless groups do not flush when their new leader needs the disk.
   */
  flushIntervalMs: 500,
  /**
   * A group that is never idle, because leases are renewed for instance, flushes after about this time, so that its
   * deletes free disk space.
   */
  flushAgeMsMax: 10_000,
  /** An unused session expires after this much lease time. */
  sessionIdleMs: 10 * 60 * 1000,
  /** How often a node with certificates refreshes its token table and checks its open connections against it. */
  tokenRefreshMs: 500,
  /** A node that could not refresh its token table for so long allows tokens only to monitor. */
  tokenStalenessMs: 10 * 60 * 1000,
  /** The timeout for the TLS handshake and the head of a connection's first request. */
  headersTimeoutMs: 5000,
  /**
   * Time to send `transferBytesMin` of a body to the HTTP API, or to read 256 KiB of a reply. An upload may stall for
   * `headersTimeoutMs`.
   */
  httpTransferMsMax: 30_000,
  /** An idle HTTP connection is closed after this time, and so is the client that served a token's requests. */
  httpIdleMs: 75_000,
  /** The interval of the comments that keep an HTTP event stream open. */
  httpHeartbeatMs: 15_000,
  /** A Redis command waits so long for the cluster or for held keys before it fails. 0 allows one attempt. */
  redisWaitMs: 120_000,
  /** A client that has not sent its first frame by then is closed. */
  firstFrameTimeoutMs: 10_000,
  /** An unfinished client frame must be completed, or grow by `transferBytesMin`, within this time. */
  frameTimeoutMs: 10_000,
  /** A deferred read, or one in a backlog, is refused as `busy` after this time, before its attempt times out. */
  readWaitMsMax: 500,
  /** A client that has used up a read budget and reads nothing for this long is closed. */
  clientStallMsMax: 5000,
  /** The same while the whole read budget of the node is spent, or an HTTP or Redis reply finds no room. */
  congestedStallMsMax: 1000,
  /** After this time, one turn of the event loop leaves further client frames, groups or reads to the next turn. */
  turnSliceMs: 10,
  /** The idle time before TCP keep-alive probes a client's connection. */
  keepAliveMs: 30_000,
  /** A client that does not answer a close frame within this time is disconnected. */
  closeTimeoutMs: 1000,
  /** The pause between join requests after a failure. */
  checkInRetryMs: 200,
  /** The pause between join requests while the cluster bootstraps. */
  formingCheckInMs: 50,
  /** The pause between the join requests of a spare. */
  spareCheckInMs: 2000,
  /** For each stage of a request to another server: the handshakes, and the reply. */
  checkInAnswerMsMax: 2000,
  /** The pause before a write that found the disk full is retried. */
  fullDiskRetryMs: 500,
  /**
   * The end of the WAL is recorded after this time. Until then, corruption of the last write looks like a torn write.
   */
  logNoteMs: 1000,
  /**
   * `/livez` fails after a turn of this length. It exceeds any normal turn, and is below the usual timeout of a
   * supervisor.
   */
  turnMsMax: 5000,
  /** How long a shutdown waits for leadership transfers and the final flush. The WAL holds the data in any case. */
  shutdownMsMax: 2000,
  /** How long a shutdown waits for the last log lines to be written. */
  lastLinesMs: 1000,
  /** Repeated events about one subject share a log line for this long. */
  logThrottleMs: 10_000,
  /** The interval at which the server checks whether its process was paused. */
  loopWatchMs: 250,
  /** The interval at which the server measures its disk space for the metrics. */
  diskWatchMs: 10_000,
  /** How often the server checks that its data directory is still there. */
  directoryWatchMs: 500,
};

export type Timings = { readonly [Name in keyof typeof defaultTimings]: number };

/** The longest round trip between nodes that the timings allow. @internal */
export function roundTripMsMax({ suspicionFactorMax, heartbeatRoundMs, electionTimeoutMs }: Timings): number {
  return Math.max(suspicionFactorMax * heartbeatRoundMs, electionTimeoutMs);
}

/**
 * The timings of a server with these flags. Those that wait for another node grow with the longest round trip.
 *
 * @internal
 */
export function timingsFor(heartbeatRoundMs: number, electionTimeoutMs: number): Timings {
  const timings = { ...defaultTimings, heartbeatRoundMs, electionTimeoutMs };
  const longestMs = roundTripMsMax(timings);
  const factor = Math.max(1, longestMs / roundTripMsMax(defaultTimings));
  for (const name of [
    'handshakeTimeoutMs',
    'claimAnswerMsMax',
    'checkInAnswerMsMax',
    'changeAnswerMsMax',
    'watchStartMsMax',
  ] as const)
    timings[name] = Math.ceil(factor * timings[name]);
  // The TLS handshake and the request take two round trips after the connection is accepted.
  timings.headersTimeoutMs = Math.max(timings.headersTimeoutMs, 3 * longestMs);
  timings.firstFrameTimeoutMs = Math.max(timings.firstFrameTimeoutMs, 2 * longestMs);
  timings.peerSilenceRoundsMax = Math.max(timings.peerSilenceRoundsMax, Math.ceil((2 * longestMs) / heartbeatRoundMs));
  return timings;
}
