/**
 * Every time of the client, and what bounds the work that it makes for servers, in one object that whoever creates it hands down.
 */
export const defaultClientTimings = {
  /** An attempt without an answer is made elsewhere after that, or after twice as long as answers usually take. */
  attemptTimeoutMs: 1000,
  /** What a client has under way at a time in all groups together, each having the same part of it. */
  windowBytes: 6 * 1024 * 1024,
  /** Once some operation or other has waited for that all this time, no more than so many wait: others are refused as busy. */
  backlogMsMax: 500,
  backlogMax: 16_384,
  /** Commands linger when so many callers write again in the turn of their answers, of so many in all: fewer do not keep servers busy. */
  lingerCommandsMin: 4,
  lingerCallersMin: 48,
  /** No longer than that, and not once they weigh so much that a frame and a commit cost little beside them; more for each block, which is work for a group. */
  lingerMsMax: 5,
  lingerBytesMax: 64 * 1024,
  lingerMsPerBlock: 0.4,
  lingerBytesPerBlock: 1024,
  /** Fewer callers linger only while a server is congested. It then takes tens of milliseconds, so a shorter delay would gather little. */
  congestedLingerMsMax: 50,
  /** Commands whose deadlines are no further apart can be one block. */
  sharedDeadlineMsMax: 20,
  /** A leader that is silent for less has no successor yet: about an election timeout. */
  overdueMsMin: 100,
  /** A node may have moved while nothing was asked of it: a client at work asks for the layout this often. */
  layoutAgeMsMax: 5000,
  /** An idle client asks a connected node for the layout this often, so that it outlives the nodes that it knows. */
  layoutPollMs: 2000,
  /** A client that has not even polled for this long was frozen. Servers and NATs may have dropped its connections without its noticing. */
  frozenAfterMs: 20_000,
  /** A session that was unused for this long is replaced before the next write. Servers keep one for twice as long. */
  sessionIdleMsMax: 5 * 60_000,
  /** The pause before another attempt grows from the first to the second. */
  backoffMsMin: 10,
  backoffMsMax: 60,
  /** Requests leave a node whose connection has not opened by then, or after twice as long as connecting took before. */
  connectTimeoutMs: 1000,
  /** The same with TLS, which adds one round trip to the two of TCP and WebSocket. */
  tlsConnectTimeoutMs: 1500,
  /** The dial itself goes on for this long, or for the client's timeout if that is longer. */
  dialMsMax: 30_000,
  /** If a node's own address has not answered by then, the client also asks one of its servers to relay the connection. */
  relayAfterMs: 250,
  /** If only another cluster has answered for so long, it has replaced the client's own. */
  foreignAfterMs: 2000,
  /** A group has a new leader by then. */
  leaderlessMsMax: 500,
  /** So long after a failure a node that is out of reach is tried again. One that closed a standing connection is there: at once. */
  probeAfterMs: 500,
  /** A node that cannot check the token, because its token table is stale, is avoided for so long. */
  avoidMs: 500,
  /** Another member may answer reads faster than the one that does: so often that is looked at. */
  readerMsMax: 1000,
  /** What a node took to answer counts for so long: whoever was slow may be fast by then. */
  latencyAgeMsMax: 10_000,
  /** What a node that was never asked may take. */
  unknownLatencyMs: 250,
  /** How often deadlines are checked, and reads that take longer than usual, once a call is old enough for a limit. */
  sweepMs: 25,
  /** Hints to a new leader that are followed, and lost sessions that are replaced, without a pause. */
  attemptsAtOnceMax: 2,
  /** Second reads of another member: so many at once, and so many for each first one. */
  secondReadsMax: 20,
  secondReadsPerRead: 0.05,
  /** A server may take so long to answer the handshake of a websocket, and a close. */
  handshakeTimeoutMs: 5000,
  closeTimeoutMs: 500,
  /** How long `close` waits for started calls: longer than an election, and well within the grace period of a process manager. */
  closeGraceMs: 3000,
  /** What a server sends of a backup before it waits for more to be read. */
  backupCreditBytes: 1024 * 1024,
  /** A group that breaks off is begun again so often, after pauses that grow: as long as an election takes, and a restart. */
  backupAttemptsMax: 10,
  backupPauseMsMin: 50,
  backupPauseMsMax: 2000,
  /** A watch leaves a member that has neither advanced it nor proven its freshness for this long. */
  watchMoveMs: 1500,
  /** A watch reports `stale` after this long without a proof of freshness. */
  watchStaleMs: 2000,
  /** The interval at which watches are checked against those two limits. */
  watchCheckMs: 100,
  /** The longest back-off before a watch subscribes again. */
  watchBackoffMsMax: 500,
  /** After one member lacks a watch's history, members that do not answer are tried for this long before the watch resets. */
  watchSearchMs: 1000,
  /** The bytes that servers may push to one watch before it grants more. */
  watchCreditBytes: 512 * 1024,
  /** A watch stops granting credit while its buffered events take this much memory. */
  watchBufferBytes: 4 * 1024 * 1024,
  /** The concurrent page reads of a watch that loads its state, and how long each may make no progress. */
  watchReadsMax: 12,
  watchReadTimeoutMs: 5000,
};

export type ClientTimings = { readonly [Name in keyof typeof defaultClientTimings]: number };
