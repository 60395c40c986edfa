/** The timings of a client, and the bounds on the work that it gives to servers. */
export const defaultClientTimings = {
  /** An unanswered attempt is repeated at another node after this time, or after twice the usual latency. */
  attemptTimeoutMs: 1000,
  /** The commands that a client has in flight, and likewise its reads. Each partition has an equal share. */
  windowBytes: 6 * 1024 * 1024,
  /** Once calls have waited for that window for this long without a break, `backlogMax` applies. */
  backlogMsMax: 500,
  /** The calls that may then wait. Further ones fail with `busy`. */
  backlogMax: 16_384,
  /** Commands whose deadlines differ by at most this can share a batch. */
  sharedDeadlineMsMax: 20,
  /** A leader that is silent for less than this has no successor yet. It is about one election timeout. */
  overdueMsMin: 100,
  /** A busy client fetches the layout at this interval, because a node that it does not use may have moved. */
  layoutAgeMsMax: 5000,
  /** An idle client asks a connected node for the layout this often, so that it outlives the nodes that it knows. */
  layoutPollMs: 2000,
  /**
   * A client that has not even polled for this long was frozen. Servers and NATs may have dropped its connections
   * without its noticing.
   */
  frozenAfterMs: 20_000,
  /** A session that was unused for this long is replaced before the next write. Servers keep one for twice as long. */
  sessionIdleMsMax: 5 * 60_000,
  /** The first pause between the attempts of a request. */
  backoffMsMin: 10,
  /** The longest such pause. */
  backoffMsMax: 60,
  /**
   * Requests leave a node whose connection has not opened by then, or after twice as long as connecting took before.
   */
  connectTimeoutMs: 1000,
  /** The same with TLS, which adds one round trip to the two of TCP and WebSocket. */
  tlsConnectTimeoutMs: 1500,
  /** The dial itself goes on for this long, or for the client's timeout if that is longer. */
  dialMsMax: 30_000,
  /**
   * If a node's own address has not answered by then, the client also asks one of its servers to relay the connection.
   */
  relayAfterMs: 250,
  /** If only another cluster has answered for this long, the client concludes that it has replaced its own. */
  foreignAfterMs: 2000,
  /** The time within which a group is expected to have a new leader. */
  leaderlessMsMax: 500,
  /** An unreachable node is dialled again after this time. A node that closed an open connection is dialled at once. */
  probeAfterMs: 500,
  /** A node that cannot check the token, because its token table is stale, is avoided for so long. */
  avoidMs: 500,
  /** The interval at which the client chooses the fastest member for local reads. */
  readerMsMax: 1000,
  /** A node's measured latency expires after this time, because a slow node may have recovered. */
  latencyAgeMsMax: 10_000,
  /** The assumed latency of a node that was never asked. */
  unknownLatencyMs: 250,
  /** The interval at which deadlines and slow reads are checked, once a call is old enough for either. */
  sweepMs: 25,
  /** The leader hints that are followed, and the lost sessions that are replaced, without a pause. */
  attemptsAtOnceMax: 2,
  /** The largest burst of hedged reads. */
  secondReadsMax: 20,
  /** The hedged reads that each ordinary read earns. */
  secondReadsPerRead: 0.05,
  /** The timeout of a WebSocket handshake. */
  handshakeTimeoutMs: 5000,
  /** The timeout for a server to answer a close frame. */
  closeTimeoutMs: 500,
  /**
   * How long `close` waits for started calls: longer than an election, and well within the grace period of a process
   * manager.
   */
  closeGraceMs: 3000,
  /** The bytes of a backup that a server sends before it waits for the client to read them. */
  backupCreditBytes: 1024 * 1024,
  /** The attempts to export one group. With their pauses they outlast an election or a restart. */
  backupAttemptsMax: 10,
  /**
   * The pause between those attempts is random, in the upper half of a ceiling that starts at twice this and doubles.
   */
  backupPauseMsMin: 65,
  /** The highest such ceiling. */
  backupPauseMsMax: 2700,
  /** A watch leaves a member that has neither advanced it nor proven its freshness for this long. */
  watchMoveMs: 1500,
  /** A watch reports `stale` after this long without a proof of freshness. */
  watchStaleMs: 2000,
  /** The shortest interval at which watches are checked against those two limits. */
  watchCheckMs: 100,
  /** The longest back-off before a watch subscribes again. */
  watchBackoffMsMax: 500,
  /**
   * After one member lacks a watch's history, members that do not answer are tried for this long before the watch
   * resets.
   */
  watchSearchMs: 1000,
  /** The bytes that servers may push to one watch before it grants more. */
  watchCreditBytes: 512 * 1024,
  /** A watch stops granting credit while its buffered events take this much memory. */
  watchBufferBytes: 4 * 1024 * 1024,
  /** The concurrent page reads of a watch that loads its state. */
  watchReadsMax: 12,
  /** How long each of those reads may make no progress. */
  watchReadTimeoutMs: 5000,
};

export type ClientTimings = { readonly [Name in keyof typeof defaultClientTimings]: number };
