/**
 * The Metrics port, and the table of all metrics.
 *
 * A handle is bound once, to a family and its label values, and then costs a few nanoseconds per call. Names and labels
 * are a stable interface, because operators build alerts and graphs on them. Rules for a row of the table:
 * - The exposed name gets the prefix `kvorum_`. Durations are in seconds, sizes are in bytes, and a counter ends in
 *   `_total`.
 * - A label's values are listed here or otherwise bounded (`OPEN`: a peer, a group, a few tokens). They are never keys,
 *   clients or sessions.
 * - Histograms have no `group` label, because a thousand groups would make a scrape too large.
 * - A row is added together with the code that feeds it. A family without a bound handle is not exposed, because no
 *   data differs from zero.
 */

import type { OperationType } from '../key-value/operations.ts';
import { allOperationTypes, definitionOf } from '../key-value/operations.ts';
import type { TwoPhaseCommand } from '../key-value/two-phase.ts';

/** A label whose values are bounded by the layout rather than by a list. */
const OPEN = 'open';

export interface MetricFamily {
  readonly kind: 'counter' | 'gauge' | 'histogram';
  readonly unit: 'seconds' | 'bytes' | 'ratio' | 'none';
  readonly help: string;
  readonly labels: Readonly<Record<string, typeof OPEN | readonly string[]>>;
}

/** The values of the `operation` label. An idempotency wrapper counts as its command. */
export type RequestOperation =
  | Exclude<
      OperationType,
      | `lease-${string}`
      | 'idempotent'
      | 'lock-list'
      | 'removals'
      | 'usage'
      | 'quota-use'
      | 'record'
      | `history${string}`
      | `index-${string}`
      | `${string}part${string}`
      | TwoPhaseCommand['type']
    >
  | 'lease'
  | 'open-session'
  | 'revision';
/**
 * The operations that the request metrics count. A reservation is not counted: its latency is only the wait for other
 * transactions.
 */
export const requestOperations: readonly RequestOperation[] = [
  ...new Set(
    [...allOperationTypes].filter((type) => type !== 'idempotent' && type !== 'reserve').map(requestOperationOf),
  ),
  'open-session',
  'revision',
];

/** @internal */
export function requestOperationOf(type: OperationType): RequestOperation {
  return definitionOf(type).metricLabel ?? (type as RequestOperation);
}

export const requestOutcomes = ['ok', 'not_found', 'mismatch', 'refused', 'unknown', 'busy'] as const;

export const metricFamilies = {
  // the process
  build_info: {
    kind: 'gauge',
    unit: 'none',
    help: 'Version, node ID and cluster ID of this node, as labels; always 1.',
    labels: { version: OPEN, node: OPEN, cluster: OPEN },
  },
  node_start_time_seconds: {
    kind: 'gauge',
    unit: 'seconds',
    help: 'When the process started, in seconds since the epoch.',
    labels: {},
  },
  node_state: {
    kind: 'gauge',
    unit: 'none',
    help: 'Lifecycle state of the node: 1 for the current state, 0 for the others.',
    labels: { state: ['forming', 'spare', 'member', 'removed', 'stopping'] },
  },
  loop_utilization_ratio: {
    kind: 'gauge',
    unit: 'ratio',
    help: 'Fraction of the last 250 ms in which the event loop was busy.',
    labels: {},
  },
  stood_still_seconds_total: {
    kind: 'counter',
    unit: 'seconds',
    help: 'Time the process was paused or its event loop was blocked.',
    labels: {},
  },
  resident_memory_bytes: { kind: 'gauge', unit: 'bytes', help: 'Resident memory of the process.', labels: {} },
  memory_budget_bytes: { kind: 'gauge', unit: 'bytes', help: 'Memory budget of the process (`--memory`).', labels: {} },
  memory_pressure: {
    kind: 'gauge',
    unit: 'none',
    help: 'The level is 1 while memory is short and the node slows or disconnects its largest clients, 2 while it also refuses new leases and locks, else 0.',
    labels: {},
  },
  heap_bytes: { kind: 'gauge', unit: 'bytes', help: 'JavaScript heap in use.', labels: {} },
  cpu_seconds_total: { kind: 'counter', unit: 'seconds', help: 'User and system CPU time.', labels: {} },
  gc_seconds_total: {
    kind: 'counter',
    unit: 'seconds',
    help: 'Time the event loop was paused for garbage collection.',
    labels: {},
  },
  turn_duration_seconds: {
    kind: 'histogram',
    unit: 'seconds',
    help: 'Duration of one turn, in which the node handles all pending input and steps each group once.',
    labels: {},
  },
  turns_cut_total: {
    kind: 'counter',
    unit: 'none',
    help: 'Turns that ran out of time and left some groups to the next turn.',
    labels: {},
  },
  log_lines_dropped_total: {
    kind: 'counter',
    unit: 'none',
    help: 'Log lines dropped because the terminal or pipe on standard error took no output.',
    labels: {},
  },
  // requests
  requests_total: {
    kind: 'counter',
    unit: 'none',
    help: 'Completed client requests to groups. The outcomes not_found and mismatch are results, not errors.',
    labels: { operation: requestOperations, outcome: requestOutcomes },
  },
  request_duration_seconds: {
    kind: 'histogram',
    unit: 'seconds',
    help: 'Latency of client requests, from arrival at this node to the reply.',
    labels: { operation: requestOperations },
  },
  failed_request_duration_seconds: {
    kind: 'histogram',
    unit: 'seconds',
    help: 'The part of request_duration_seconds with the outcome refused, unknown or busy.',
    labels: { operation: requestOperations },
  },
  stage_duration_seconds: {
    kind: 'histogram',
    unit: 'seconds',
    help: 'Write latency by stage: waiting for the previous WAL write (queue), local WAL write (sync), replication until decided (replicate), and applying (apply).',
    labels: { stage: ['queue', 'sync', 'replicate', 'apply'] },
  },
  pending_commands: {
    kind: 'gauge',
    unit: 'none',
    help: 'Client requests in flight.',
    labels: {},
  },
  pending_bytes: {
    kind: 'gauge',
    unit: 'bytes',
    help: 'Size of the commands that this node has proposed and that are not yet decided.',
    labels: {},
  },
  forwards_total: {
    kind: 'counter',
    unit: 'none',
    help: 'Requests forwarded to another node.',
    labels: { reason: ['not-leader', 'not-member'] },
  },
  redirects_total: {
    kind: 'counter',
    unit: 'none',
    help: 'Requests answered with a redirect to another node.',
    labels: { reason: ['not-leader', 'not-member'] },
  },
  sessions: { kind: 'gauge', unit: 'none', help: 'Open sessions, across all groups on this node.', labels: {} },
  access_denied_total: {
    kind: 'counter',
    unit: 'none',
    help: 'Requests and handshakes that this node denied.',
    labels: { reason: ['unauthenticated', 'forbidden'] },
  },
  admin_actions_total: {
    kind: 'counter',
    unit: 'none',
    help: 'Requests to change the cluster or its tokens, or to back up a group, that this node allowed. Needs certificates.',
    labels: {},
  },
  token_table_age_seconds: {
    kind: 'gauge',
    unit: 'seconds',
    help: "Time since the metadata group last confirmed this node's token table.",
    labels: {},
  },
  tokens_expiring: {
    kind: 'gauge',
    unit: 'none',
    help: 'Tokens that clients have used on this node in the last quarter of their lifetime, at most 30 days before their expiry, and that are still valid.',
    labels: {},
  },
  invariant_violations_total: {
    kind: 'counter',
    unit: 'none',
    help: "Failed checks of the state of this node's replicas and gateways. Each indicates a bug or corrupt memory.",
    labels: {},
  },
  sessions_evicted_total: {
    kind: 'counter',
    unit: 'none',
    help: 'Sessions evicted at the session limit, across all groups on this node.',
    labels: {},
  },
  sessions_expired_total: {
    kind: 'counter',
    unit: 'none',
    help: 'Idle sessions that expired, across all groups on this node.',
    labels: {},
  },
  expirations_total: {
    kind: 'counter',
    unit: 'none',
    help: 'Keys whose TTL ran out and leases that were not renewed in time, across all replicas on this node.',
    labels: { kind: ['key', 'lease'] },
  },
  transaction_attempts_total: {
    kind: 'counter',
    unit: 'none',
    help: 'Attempts of transactions across partitions that this node coordinated. An attempt that ends in a conflict is repeated.',
    labels: { outcome: ['decided', 'conflict', 'aborted', 'unknown'] },
  },
  intents: {
    kind: 'gauge',
    unit: 'none',
    help: 'Prepared shares of transactions across partitions that wait for their outcome, across all replicas on this node.',
    labels: {},
  },
  oldest_intent_age_seconds: {
    kind: 'gauge',
    unit: 'seconds',
    help: 'Age of the oldest intent on this node, with its group and the home group that decides its outcome. Without intents it is 0, and both labels are "none".',
    labels: { group: OPEN, home: OPEN },
  },
  commit_records: {
    kind: 'gauge',
    unit: 'none',
    help: 'Committed intents that their home has not yet seen applied, across all replicas on this node.',
    labels: {},
  },
  index_unsettled_records: {
    kind: 'gauge',
    unit: 'none',
    help: 'Records that a client has yet to settle, counted once for each index, across all replicas on this node.',
    labels: {},
  },
  index_orphaned_entries: {
    kind: 'gauge',
    unit: 'none',
    help: 'Stale index entries that a leader has yet to delete, across all replicas on this node.',
    labels: {},
  },
  timers: { kind: 'gauge', unit: 'none', help: 'Pending TTLs of keys, across all replicas on this node.', labels: {} },
  leases: {
    kind: 'gauge',
    unit: 'none',
    help: 'Leases, lock claims included, across all replicas on this node.',
    labels: {},
  },
  lock_claims: {
    kind: 'gauge',
    unit: 'none',
    help: 'Holders of and waiters for locks, across all replicas on this node.',
    labels: {},
  },
  // groups
  group_leader: {
    kind: 'gauge',
    unit: 'none',
    help: 'Whether this node leads the group: 1 or 0.',
    labels: { group: OPEN },
  },
  group_has_leader: {
    kind: 'gauge',
    unit: 'none',
    help: 'Whether this node sees an active leader of the group: 1 or 0.',
    labels: { group: OPEN },
  },
  group_decided_index: {
    kind: 'gauge',
    unit: 'none',
    help: 'Log entries of the group that this node knows to be decided.',
    labels: { group: OPEN },
  },
  ballot_number: {
    kind: 'gauge',
    unit: 'none',
    help: 'Ballot number of the latest leader of the group known to this node.',
    labels: { group: OPEN },
  },
  group_replica_lag_entries: {
    kind: 'gauge',
    unit: 'none',
    help: 'Decided log entries of the group that this node has not yet applied.',
    labels: { group: OPEN },
  },
  group_members_live: {
    kind: 'gauge',
    unit: 'none',
    help: 'Members of the group that respond to this node, including itself.',
    labels: { group: OPEN },
  },
  group_operations_total: {
    kind: 'counter',
    unit: 'none',
    help: 'Commands, reads and session requests that this node received as a member of the group.',
    labels: { group: OPEN },
  },
  leaderless_seconds_total: {
    kind: 'counter',
    unit: 'seconds',
    help: 'Time without an active leader, summed over all groups on this node.',
    labels: {},
  },
  elections_started_total: {
    kind: 'counter',
    unit: 'none',
    help: 'Elections started by this node: no leader was known (no-leader), or the leader did not respond (silent), could not lead (unable) or requested a transfer (asked).',
    labels: { cause: ['no-leader', 'silent', 'unable', 'asked'] },
  },
  leader_changes_total: {
    kind: 'counter',
    unit: 'none',
    help: 'Leader changes seen by this node, across all groups on it.',
    labels: {},
  },
  leader_transfers_total: {
    kind: 'counter',
    unit: 'none',
    help: 'Leadership transfers from this node to the preferred leader of a group.',
    labels: {},
  },
  log_retention_exceeded_total: {
    kind: 'counter',
    unit: 'none',
    help: 'Times a log exceeded the retention limit while a member was receiving a snapshot.',
    labels: {},
  },
  snapshot_transfers_total: {
    kind: 'counter',
    unit: 'none',
    help: 'Incoming snapshot transfers that completed (installed), or failed or became unnecessary (given-up).',
    labels: { result: ['installed', 'given-up'] },
  },
  snapshot_bytes_total: {
    kind: 'counter',
    unit: 'bytes',
    help: 'Size of the snapshot records sent and received.',
    labels: { direction: ['sent', 'received'] },
  },
  // peers
  peer_suspected: {
    kind: 'gauge',
    unit: 'none',
    help: 'Whether the peer is suspected to be down because it does not respond: 1 or 0.',
    labels: { peer: OPEN },
  },
  peer_clock_offset_seconds: {
    kind: 'gauge',
    unit: 'seconds',
    help: "How far the peer's wall clock is at least ahead of this node's; negative if it is behind.",
    labels: { peer: OPEN },
  },
  backup_age_seconds: {
    kind: 'gauge',
    unit: 'seconds',
    help: 'Time since the last complete backup began. The replicas of group 1 report it, once a backup is recorded.',
    labels: {},
  },
  backups_missed: {
    kind: 'gauge',
    unit: 'none',
    help: 'Scheduled backups missed in a row, on the leader of group 1; 0 on other nodes, and without a schedule.',
    labels: {},
  },
  quota_used_bytes: {
    kind: 'gauge',
    unit: 'bytes',
    help: 'Size of the keys and values under a quota, in the whole cluster.',
    labels: { prefix: OPEN },
  },
  quota_limit_bytes: {
    kind: 'gauge',
    unit: 'bytes',
    help: 'Limit of a quota on that size, if it has one.',
    labels: { prefix: OPEN },
  },
  quota_used_keys: {
    kind: 'gauge',
    unit: 'none',
    help: 'Keys under a quota, in the whole cluster.',
    labels: { prefix: OPEN },
  },
  quota_limit_keys: {
    kind: 'gauge',
    unit: 'none',
    help: 'Limit of a quota on those keys, if it has one.',
    labels: { prefix: OPEN },
  },
  suspicions_total: { kind: 'counter', unit: 'none', help: 'Times a peer did not respond in time.', labels: {} },
  heartbeat_round_trip_seconds: {
    kind: 'histogram',
    unit: 'seconds',
    help: 'Round-trip time of heartbeats to peers.',
    labels: {},
  },
  bad_frames_total: {
    kind: 'counter',
    unit: 'none',
    help: 'Peer frames, and messages within them, that could not be decoded.',
    labels: {},
  },
  // changes
  moves: {
    kind: 'gauge',
    unit: 'none',
    help: 'Groups of the cluster whose members are being changed.',
    labels: { state: ['planned', 'copying', 'cancelled'] },
  },
  partitions: { kind: 'gauge', unit: 'none', help: 'Partitions of the cluster.', labels: {} },
  splitting: {
    kind: 'gauge',
    unit: 'none',
    help: 'The value is 1 while a split is in this stage: `preparing` until it commits, then `cutting` until all partitions serve.',
    labels: { stage: ['preparing', 'cutting'] },
  },
  split_copied_bytes: {
    kind: 'gauge',
    unit: 'bytes',
    help: 'Data that this node has copied so far for the split in progress.',
    labels: {},
  },
  moves_completed_total: {
    kind: 'counter',
    unit: 'none',
    help: 'Moves in the cluster that this node has seen complete.',
    labels: {},
  },
  nodes_declared_dead_total: {
    kind: 'counter',
    unit: 'none',
    help: 'Times this node has seen self-healing start to rebuild the replicas of a dead node.',
    labels: {},
  },
  spares: { kind: 'gauge', unit: 'none', help: 'Spares that self-healing can use.', labels: {} },
  // connections
  client_connections: { kind: 'gauge', unit: 'none', help: 'Open client connections.', labels: {} },
  connection_slots: {
    kind: 'gauge',
    unit: 'none',
    help: 'Connections that the node admits: the lower of --connections-max and what the limit on open files allows.',
    labels: {},
  },
  connection_slots_used: {
    kind: 'gauge',
    unit: 'none',
    help: 'Connections that count against connection_slots.',
    labels: {},
  },
  client_refusals_total: {
    kind: 'counter',
    unit: 'none',
    help: 'Connections, watches, bytes in flight and reads that a full node refused a token, or took from it for another client. Tokens after the first 64 count as "(other)".',
    labels: { token: OPEN, resource: ['connections', 'watches', 'bytes', 'reads'] },
  },
  client_backlog_bytes: {
    kind: 'gauge',
    unit: 'bytes',
    help: 'Replies that clients have not read yet, without small backlogs.',
    labels: {},
  },
  deferred_reads: {
    kind: 'gauge',
    unit: 'none',
    help: 'Read requests that wait for the read budget of their connection or of the node.',
    labels: {},
  },
  reads_deferred_total: {
    kind: 'counter',
    unit: 'none',
    help: 'Times a read request had to wait for a read budget.',
    labels: {},
  },
  reads_dropped_total: {
    kind: 'counter',
    unit: 'none',
    help: 'Deferred read requests that were refused as busy (expired, queue-full), or whose connection closed (abandoned).',
    labels: { reason: ['expired', 'queue-full', 'abandoned'] },
  },
  watches: { kind: 'gauge', unit: 'none', help: 'Open watches that this node serves.', labels: {} },
  history_bytes: {
    kind: 'gauge',
    unit: 'bytes',
    help: 'Past changes that the groups on this node keep on disk.',
    labels: {},
  },
  watch_history_bytes: {
    kind: 'gauge',
    unit: 'bytes',
    help: 'Memory held by the recent changes from which watches resume, across all groups on this node.',
    labels: {},
  },
  watch_changes_sent_total: { kind: 'counter', unit: 'none', help: 'Changes sent to watchers.', labels: {} },
  watch_subscriptions_ended_total: {
    kind: 'counter',
    unit: 'none',
    help: 'Times this node stopped or refused to serve one group of a watch. The client then tries another member, or resets.',
    labels: { reason: ['compacted', 'future', 'moved', 'unavailable'] },
  },
  unfinished_frame_bytes: {
    kind: 'gauge',
    unit: 'bytes',
    help: 'Received bytes of client frames that are not complete yet.',
    labels: {},
  },
  frames_deferred_total: {
    kind: 'counter',
    unit: 'none',
    help: 'Client frames that waited for a later turn of the event loop.',
    labels: {},
  },
  http_requests_total: {
    kind: 'counter',
    unit: 'none',
    help: 'Answered requests to the HTTP API and the dashboard. `route` is the operation id in the OpenAPI document, or `none`.',
    labels: { route: OPEN, status: OPEN },
  },
  redis_connections: { kind: 'gauge', unit: 'none', help: 'Open connections to the Redis port.', labels: {} },
  redis_connections_closed_total: {
    kind: 'counter',
    unit: 'none',
    help: 'Redis connections that the node closed: for malformed input, for unread replies or messages, to bound its memory, or because a subscriber would miss a message.',
    labels: { reason: ['protocol', 'stalled', 'memory', 'missed'] },
  },
  redis_commands_total: {
    kind: 'counter',
    unit: 'none',
    help: 'Commands received on the Redis port. `command` is the name in lower case, or `unsupported`.',
    labels: { command: OPEN },
  },
  redis_errors_total: {
    kind: 'counter',
    unit: 'none',
    help: 'Error replies on the Redis port. `code` is TRYAGAIN, UNKNOWN, NOAUTH, NOPERM, WRONGPASS, OOM or `other`.',
    labels: { code: OPEN },
  },
  redis_commits_total: {
    kind: 'counter',
    unit: 'none',
    help: 'Transactions that the Redis port sent. Each serves one or more commands, which run again after a conflict.',
    labels: { outcome: ['committed', 'conflict'] },
  },
  redis_scripts_stopped_total: {
    kind: 'counter',
    unit: 'none',
    help: 'Redis scripts and transactions that were stopped at their limit of time or memory.',
    labels: {},
  },
  pending_connections: {
    kind: 'gauge',
    unit: 'none',
    help: 'Connections that belong to no client or peer: in a handshake, or used for probes and metrics.',
    labels: {},
  },
  connections_evicted_total: {
    kind: 'counter',
    unit: 'none',
    help: 'Connections that the server closed to enforce a limit or a deadline.',
    labels: {
      reason: [
        'slow-reader', // The client stopped reading replies.
        'frame-timeout', // A frame arrived too slowly.
        'frame-budget', // Too many frames were unfinished.
        'displaced', // The client held more than its share of a full node.
        'memory', // The node was near its memory budget.
        'operator', // An admin disconnected the client.
        'handshake-timeout', // A handshake arrived too slowly.
        'handshake-budget', // Too many handshakes were unfinished.
        'pipelining', // Too many HTTP requests awaited their responses.
        'silent', // The connection sent nothing in time.
        'idle', // The connection was unused at the connection limit.
      ],
    },
  },
  peer_backlog_bytes: {
    kind: 'gauge',
    unit: 'bytes',
    help: 'Bytes queued for sending to the peer.',
    labels: { peer: OPEN },
  },
  peer_frames_dropped_total: {
    kind: 'counter',
    unit: 'none',
    help: 'Frames dropped because the send queue for the peer was full.',
    labels: { peer: OPEN },
  },
  // TLS
  tls_certificate_expiry_time_seconds: {
    kind: 'gauge',
    unit: 'seconds',
    help: 'When the certificate of this node, or the first of its CA certificates, expires, in seconds since the epoch.',
    labels: { certificate: ['node', 'ca'] },
  },
  tls_certificate_warning_time_seconds: {
    kind: 'gauge',
    unit: 'seconds',
    help: 'When the node begins to warn of that expiry: 30 days before it, or for the last quarter of a shorter lifetime.',
    labels: { certificate: ['node', 'ca'] },
  },
  tls_reloads_total: {
    kind: 'counter',
    unit: 'none',
    help: 'Certificate reloads, after a change of the files or on SIGHUP. After a failed reload the previous certificates stay in use.',
    labels: { outcome: ['ok', 'failed'] },
  },
  tls_refusals_total: {
    kind: 'counter',
    unit: 'none',
    help: 'Connections refused for plaintext, a failed TLS handshake, a bad certificate or a malformed Authorization header.',
    labels: { cause: ['plaintext', 'handshake', 'certificate', 'header'] },
  },
  // storage
  log_sync_duration_seconds: {
    kind: 'histogram',
    unit: 'seconds',
    help: 'Duration of a WAL write, including fsync.',
    labels: {},
  },
  checkpoint_duration_seconds: {
    kind: 'histogram',
    unit: 'seconds',
    help: 'Duration of a checkpoint, which writes applied data to the state on disk.',
    labels: {},
  },
  snapshot_pause_seconds: {
    kind: 'histogram',
    unit: 'seconds',
    help: 'Time for which the leaders on this node held back writes for a snapshot of the cluster.',
    labels: {},
  },
  log_commit_bytes: { kind: 'histogram', unit: 'bytes', help: 'Size of a WAL write.', labels: {} },
  log_segments: { kind: 'gauge', unit: 'none', help: 'Number of WAL segment files.', labels: {} },
  log_retained_bytes: {
    kind: 'gauge',
    unit: 'bytes',
    help: 'Size of the retained log entries, across all groups on this node.',
    labels: {},
  },
  disk_free_bytes: {
    kind: 'gauge',
    unit: 'bytes',
    help: 'Free space on the volume of the data directory; the least, if it spans several.',
    labels: {},
  },
  disk_reserve_bytes: {
    kind: 'gauge',
    unit: 'bytes',
    help: 'Disk space that the node keeps for deletes, compactions and restarts.',
    labels: {},
  },
  disk_low: {
    kind: 'gauge',
    unit: 'none',
    help: 'Whether free disk space has fallen below the reserve and has not recovered: 1 or 0.',
    labels: {},
  },
  disk_reclaimed_bytes_total: {
    kind: 'counter',
    unit: 'bytes',
    help: 'Disk space freed by compactions that ran to drop deleted and overwritten data.',
    labels: {},
  },
  disk_background_reads_total: {
    kind: 'counter',
    unit: 'none',
    help: 'Reads of the state that were handed to a thread, because recent reads had missed the page cache.',
    labels: {},
  },
  disk_damaged: {
    kind: 'gauge',
    unit: 'none',
    help: 'Whether a file of this node is known to be damaged: 1 or 0.',
    labels: {},
  },
  scrub_clean_timestamp_seconds: {
    kind: 'gauge',
    unit: 'seconds',
    help: 'When the last scrub that found no damage ended, as Unix time; 0 before the first.',
    labels: {},
  },
  scrub_rebuild_timestamp_seconds: {
    kind: 'gauge',
    unit: 'seconds',
    help: 'When damage last made this node rebuild its replicas, as Unix time; 0 if it never has.',
    labels: {},
  },
  disk_slow: {
    kind: 'gauge',
    unit: 'none',
    help: 'Whether the disk is slow or stalled, so that the node gives up leadership: 1 or 0.',
    labels: {},
  },
  disk_full: {
    kind: 'gauge',
    unit: 'none',
    help: 'Whether a write is waiting for free disk space: 1 or 0.',
    labels: {},
  },
  // for Kvorum's developers
  marks_total: {
    kind: 'counter',
    unit: 'none',
    help: 'Times each rare code branch was taken; exposed only with --metrics-debug.',
    labels: { mark: OPEN },
  },
  // the metrics themselves
  metric_series_folded_total: {
    kind: 'counter',
    unit: 'none',
    help: 'Series over the cardinality limit; their values are merged into the series whose labels are "other".',
    labels: {},
  },
} as const satisfies Readonly<Record<string, MetricFamily>>;

type Families = typeof metricFamilies;
type LabelValue<Values> = Values extends readonly (infer Value extends string)[] ? Value : string;

/** The names of the metric families of a kind. */
export type MetricName<Kind extends MetricFamily['kind'] = MetricFamily['kind']> = {
  [Name in keyof Families]: Families[Name]['kind'] extends Kind ? Name : never;
}[keyof Families];

/** The arguments that bind a handle: the label values, or nothing if the family has no labels. */
export type LabelArguments<Name extends MetricName> = keyof Families[Name]['labels'] extends never
  ? []
  : [labels: { readonly [Label in keyof Families[Name]['labels']]: LabelValue<Families[Name]['labels'][Label]> }];

/** A metric that only increases. */
export interface Counter {
  add(amount: number): void;
}

export interface Gauge {
  set(value: number): void;
}

export interface Histogram {
  /** Records `value`, in the family's unit, `times` times. The default is once. */
  observe(value: number, times?: number): void;
}

export interface Metrics {
  counter<Name extends MetricName<'counter'>>(name: Name, ...labels: LabelArguments<Name>): Counter;
  gauge<Name extends MetricName<'gauge'>>(name: Name, ...labels: LabelArguments<Name>): Gauge;
  histogram<Name extends MetricName<'histogram'>>(name: Name, ...labels: LabelArguments<Name>): Histogram;
  /** Stops exposing the series. Later updates through its handles are discarded. */
  forget<Name extends MetricName>(name: Name, ...labels: LabelArguments<Name>): void;
}
