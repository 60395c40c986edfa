/**
 * Every time of a node, in one object that the composition root hands down. What is counted in heartbeat rounds needs no
 * timer of its own: it is looked at when a round ends.
 */
export const defaultTimings = {
  /** How often a node asks every other one whether it is there; less often where answers take longer. */
  heartbeatRoundMs: 100,
  /** A peer that has not answered for so long is suspected; a leader that is suspected is replaced. */
  electionTimeoutMs: 100,
  /** Added to the length of a round when a peer was suspected too early, and taken off again after calm rounds. */
  suspicionStepMs: 20,
  /** A round may grow to this multiple of `heartbeatRoundMs`, or to `electionTimeoutMs`. Nodes with a longer round trip do not serve. */
  suspicionFactorMax: 10,
  calmRounds: 100,
  /** A link to a peer over which nothing comes for so long is given up and made again; heartbeats are far denser. */
  peerSilenceRoundsMax: 30,
  /** A link that broke is made again after so long: soon, then after longer and longer pauses. */
  redialMsMin: 50,
  redialMsMax: 1000,
  /** For each stage of a peer's handshake, which takes up to two round trips. Counted from when the host name is resolved. */
  handshakeTimeoutMs: 2000,
  /** A node that does not answer for so long loses its place to another process that has its data directory, or a copy of it. */
  claimAnswerMsMax: 2000,
  /** For so long a node at a new address keeps asking at its former one while that refuses connections. */
  claimRefusedMsMax: 2000,
  /** A commit that takes longer makes a node unfit to lead. */
  stalledCommitRoundsMax: 10,
  /** A group is given to the node that should lead it at most once in this time. */
  leaderTransferPauseMs: 10_000,
  /** And not before that node has answered for so long: a process that has just started is slow, and may end again. */
  leaderWarmUpMs: 2000,
  /** A node that has not answered for so long can be replaced by another one. */
  lostAfterMs: 5000,
  /** The replicas of a node that has not answered for so long are rebuilt on other nodes (`--dead-after`). 0 turns that off. */
  deadAfterMs: 5 * 60 * 1000,
  /** For so long after a node reported a full disk, self-healing copies nothing to it. */
  fullDiskPauseMs: 5 * 60 * 1000,
  /** How long a member tries to have a change of the cluster decided. */
  changeAnswerMsMax: 5000,
  /** How often a member asks one of the nodes that it has no link to for its layout. */
  layoutProbeMs: 1000,
  /** After so many rounds without any answer a node asks what it is to its cluster. */
  aloneRoundsMax: 20,
  /** A member that stands for election has so many rounds to lead: the first of them may end a moment after it set out. */
  roundsToLead: 2,
  /** Rounds without an answer to entries that were sent, after which something is taken for lost. */
  stalledAcceptRoundsMax: 3,
  /** Rounds without a majority after which a leader of Raft leads no more (Ongaro, 2014, section 6.2: CheckQuorum). */
  quorumLostRoundsMax: 2,
  /** Rounds without fast rounds of Fast Paxos after one that a member was too slow for: each would be waited for in vain. */
  fastRoundPauseRounds: 10,
  /** How long a request that was passed on may be without an answer: as long as a client waits before it asks elsewhere. */
  forwardRoundsMax: 10,
  /** How long a read waits at a member that has not applied what it must see. */
  localReadRoundsMax: 2,
  /** For how many rounds at least a repeated forward is recognised. */
  forwardMemoryRounds: 100,
  /** Rounds after which a part of a snapshot is asked for again, and after which the transfer is given up. */
  snapshotRepeatRounds: 5,
  snapshotIdleRoundsMax: 50,
  /** For so long a client may not read an export. */
  exportIdleRoundsMax: 600,
  /** How long a watch waits for a member to confirm and reach its starting revision, before it must try another member. */
  watchStartMsMax: 1000,
  /**
   * A group to which nothing was applied for so long is written to the state storage. An election takes less: all groups that lost their leader
   * would be written at the moment when their new one needs the disk.
   */
  flushIntervalMs: 500,
  /** A group that is never idle, because leases are renewed for instance, flushes after this time, so that its deletes free disk space. */
  flushAgeMsMax: 10_000,
  /** A session that was not used for this long, in log time without outages, is gone. */
  sessionIdleMs: 10 * 60 * 1000,
  /** How often a node with certificates refreshes its token table and checks its open connections against it. */
  tokenRefreshMs: 500,
  /** A node that could not refresh its token table for so long allows tokens only to monitor. */
  tokenStalenessMs: 10 * 60 * 1000,
  /** For so long a connection may take to say what it wants. */
  headersTimeoutMs: 5000,
  /** Time to send `transferBytesMin` of a body to the HTTP API, or to read 256 KiB of a reply. An upload may stall for `headersTimeoutMs`. */
  httpTransferMsMax: 30_000,
  /** An idle HTTP connection is closed after this time, and so is the client that served a token's requests. */
  httpIdleMs: 75_000,
  /** The interval of the comments that keep an HTTP event stream open. */
  httpHeartbeatMs: 15_000,
  /** A client that has not sent its first frame by then is closed. */
  firstFrameTimeoutMs: 10_000,
  /** An unfinished client frame must be completed, or grow by `transferBytesMin`, within this time. */
  frameTimeoutMs: 10_000,
  /** A deferred read is refused as `busy` after this time, well before its client gives up the attempt. */
  readWaitMsMax: 500,
  /** A client that has used up a read budget and reads nothing for this long is closed. */
  clientStallMsMax: 5000,
  /** The same while the whole read budget of the node is spent. */
  congestedStallMsMax: 1000,
  /** After this time, one turn of the event loop leaves further client frames, or further groups, to the next turn. */
  turnSliceMs: 10,
  /** Of a client whose machine is gone the kernel asks after so long. */
  keepAliveMs: 30_000,
  /** A client that does not answer a close is cut off. */
  closeTimeoutMs: 1000,
  /** How soon a node that wants to join asks again: after trouble, while the cluster is being formed, and as a spare. */
  checkInRetryMs: 200,
  formingCheckInMs: 50,
  spareCheckInMs: 2000,
  /** For each stage of a request to another server: the handshakes, and the reply. */
  checkInAnswerMsMax: 2000,
  /** A write for which the disk had no room is tried again. */
  fullDiskRetryMs: 500,
  /** What was written last to the log may be lost unnoticed for so long, if the disk damages it. */
  logNoteMs: 1000,
  /** Longer than any turn takes, and less than the patience of those who kill what stands still: `/livez` fails. */
  turnMsMax: 5000,
  /** How long a shutdown waits for others to lead and for applied data to reach the disk; the log has it anyway. */
  shutdownMsMax: 2000,
  /** How long the last lines of the server's log may take to be written. */
  lastLinesMs: 1000,
  /** Events about the same subject share a line of the server's log for so long. */
  logThrottleMs: 10_000,
  /** How often the process looks whether it stood still, and how much room its disk has. */
  loopWatchMs: 250,
  diskWatchMs: 10_000,
  /** How often the server checks that its data directory is still there. */
  directoryWatchMs: 500,
};

export type Timings = { readonly [Name in keyof typeof defaultTimings]: number };

/** The longest round trip between nodes that the timings allow. @internal */
export function roundTripMsMax({ suspicionFactorMax, heartbeatRoundMs, electionTimeoutMs }: Timings): number {
  return Math.max(suspicionFactorMax * heartbeatRoundMs, electionTimeoutMs);
}

/** The timings of a server with these flags. Those that wait for another node grow with the longest round trip. @internal */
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
