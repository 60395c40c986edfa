/**
 * The table of the server's options. Each row yields a flag (--data-dir), a variable (KVORUM_DATA_DIR) and a key of the
 * configuration file (data-dir).
 */
import {
  defaultLimits,
  defaultTimings,
  METADATA_PROTOCOL,
  NODES_MAX,
  PARTITIONS_MAX,
  protocolNames,
} from '@kvorum/common';
import { logFormats, logLevels } from '../adapters/logs/log-options.ts';
import * as values from './values.ts';

/**
 * How a variable or a file writes the value. A `path` in a file is relative to that file. A `list` is one flag with
 * commas, and `repeated` is one flag per item; both have commas in a variable and are arrays in a file.
 */
export type Kind = 'text' | 'path' | 'integer' | 'duration' | 'switch' | 'list' | 'repeated';

export interface ServerOption {
  /** The long flag without its dashes, and the key in a file. */
  readonly name: string;
  readonly short?: string;
  readonly kind: Kind;
  /** The placeholder in the help. A switch has none. */
  readonly argument?: string;
  readonly help: string;
  /** A repeated option also gets the result for the items before. */
  readonly parse?: (text: string, before: never) => unknown;
  readonly choices?: readonly string[];
  readonly default?: string | number;
}

export const VARIABLE_PREFIX = 'KVORUM_';

export function variableOf({ name }: ServerOption): string {
  return VARIABLE_PREFIX + name.toUpperCase().replaceAll('-', '_');
}

const HEARTBEAT_ROUND_MS_MAX = 60_000;
const ELECTION_TIMEOUT_MS_MAX = 600_000;

const path = (name: string, argument: 'file' | 'dir', help: string): ServerOption => ({
  name,
  kind: 'path',
  argument,
  help,
  parse: values.notEmpty,
});

export const configOption = path('config', 'file', 'TOML file with these options; flags and variables override it');

export const serverOptions: readonly ServerOption[] = [
  configOption,
  {
    name: 'port',
    short: 'p',
    kind: 'integer',
    argument: 'port',
    help: 'port for clients, peers and HTTP; 0 picks a free port',
    parse: values.port,
    default: 45678,
  },
  {
    name: 'server',
    short: 's',
    kind: 'text',
    argument: 'host:port',
    help: 'address of a node of the cluster to join; once the cluster is formed, any node will do',
    parse: values.address,
  },
  {
    name: 'seeds',
    kind: 'list',
    argument: 'host:port,...',
    help: 'addresses of all initial nodes, as their peers reach them, or one DNS name for all of them; the same on every node, instead of -s',
    parse: values.addresses,
  },
  {
    name: 'replace',
    kind: 'text',
    argument: 'node',
    help: 'replace a node that lost its data, such as n3, and recover the data from its peers; ignored once this node has data',
    parse: values.node,
  },
  {
    name: 'zone',
    kind: 'text',
    argument: 'label',
    help: 'failure domain of this node, such as a rack or an availability zone; the replicas of each key are spread over zones',
    parse: values.zone,
  },
  {
    name: 'dead-after',
    kind: 'duration',
    argument: 'duration',
    help: `how long a node may be down before its replicas are rebuilt on a spare or on the other nodes, such as 90s or 1h, or off; use the same value on every node (default: ${defaultTimings.deadAfterMs / 60_000}m)`,
    parse: values.offOrUpToAYear,
  },
  {
    name: 'transfer-rate',
    kind: 'text',
    argument: 'size',
    help: 'most bytes per second at which this node copies replicas from its peers, such as 20MiB (default: what its disk and link can spare)',
    parse: values.transferRate,
  },
  {
    name: 'scrub-interval',
    kind: 'duration',
    argument: 'duration',
    help: `how often the node rereads its files to find damage, such as 24h, or off (default: ${values.SCRUB_INTERVAL_MS_DEFAULT / 86_400_000}d)`,
    parse: values.offOrUpToAYear,
  },
  {
    name: 'shutdown-delay',
    kind: 'duration',
    argument: 'duration',
    help: 'how long to keep serving after SIGTERM or SIGINT while the probes fail, so that a load balancer can take the node out, such as 5s (default: 0s)',
    parse: values.upToAnHour,
  },
  {
    name: 'host',
    kind: 'text',
    argument: 'host',
    help: 'address to listen on; any but loopback needs certificates or --insecure',
    parse: values.notEmpty,
    default: '127.0.0.1',
  },
  {
    name: 'insecure',
    kind: 'switch',
    help: 'allow any --host without certificates; anyone who can reach the node can then read and write all data',
  },
  {
    name: 'advertise',
    kind: 'text',
    argument: 'host[:port]',
    help: 'address at which clients and peers reach this node, if it differs from the listen address, as with a mapped container port',
    parse: values.advertised,
  },
  {
    name: 'allowed-host',
    kind: 'repeated',
    argument: 'name',
    help: 'additional host name to accept in requests, such as that of a proxy; may be repeated (default: none)',
    parse: values.hostName,
  },
  path('data-dir', 'dir', 'data directory (default: .kvorum/node-PORT)'),
  path(
    'security-dir',
    'dir',
    'folder of this host from "kvorum security init"; requires TLS and a token or node certificate of everyone',
  ),
  path(
    'tls-cert',
    'file',
    'certificate of this node and its intermediates, in PEM (default: node.crt in --security-dir)',
  ),
  path('tls-key', 'file', 'private key of that certificate, in PEM (default: node.key in --security-dir)'),
  path('tls-ca', 'file', 'CA certificates that nodes are verified against, in PEM (default: ca.crt in --security-dir)'),
  {
    name: 'tls-peer-names',
    kind: 'list',
    argument: 'name,...',
    help: 'accept as nodes only certificates that are valid for one of these names; required with a CA that is not from "kvorum security init"',
    parse: values.hostNames,
  },
  path(
    'admin-hash-file',
    'file',
    'SHA-256 hash of the first admin token (default: admin.token.sha256 in --security-dir)',
  ),
  {
    name: 'security-transition',
    kind: 'switch',
    help: 'to secure a running cluster: also serve plaintext and anonymous clients, until "kvorum security enforce"',
  },
  {
    name: 'cluster-size',
    kind: 'integer',
    argument: 'n',
    help: 'number of initial nodes, including this one (on the bootstrap node; required on every new node behind one seed name)',
    parse: values.count(NODES_MAX),
    default: 3,
  },
  {
    name: 'replication',
    kind: 'integer',
    argument: 'n',
    help: 'number of replicas of each key, preferably odd (bootstrap node only; default: 3, or the cluster size if smaller)',
    parse: values.count(NODES_MAX),
  },
  {
    name: 'partitions',
    kind: 'integer',
    argument: 'n',
    help: 'number of groups that the keys are partitioned into (bootstrap node only; default: 1, with a single leader, for up to 3 nodes that each hold every key, and otherwise 12)',
    parse: values.count(PARTITIONS_MAX),
  },
  {
    name: 'protocol',
    kind: 'text',
    argument: 'name',
    help: `replication protocol, set permanently by the bootstrap node (default: ${METADATA_PROTOCOL}); the others are for comparison. A joining node uses the protocol of its cluster, and exits if this flag names a different one`,
    choices: protocolNames,
  },
  {
    name: 'heartbeat-round',
    kind: 'duration',
    argument: 'duration',
    help: 'interval between heartbeats, such as 250ms; a number without a unit is milliseconds; grows automatically when peers respond slowly',
    parse: values.milliseconds(HEARTBEAT_ROUND_MS_MAX),
    default: defaultTimings.heartbeatRoundMs,
  },
  {
    name: 'election-timeout',
    kind: 'duration',
    argument: 'duration',
    help: 'how long a leader may be unresponsive before an election starts, such as 1.5s; a number without a unit is milliseconds (default: one heartbeat round)',
    parse: values.milliseconds(ELECTION_TIMEOUT_MS_MAX),
  },
  {
    name: 'peer-delay',
    kind: 'repeated',
    argument: 'host:port=duration',
    help: 'for experiments: delay messages to the given node, such as db-2:45678=100ms; may be repeated (default: none)',
    parse: values.peerDelay,
  },
  {
    name: 'memory',
    kind: 'text',
    argument: 'size',
    help: 'memory budget of the whole process, such as 512M or 2GiB; at least 256MiB (default: the limit of the container, or 1GiB without one)',
    parse: values.memory,
  },
  {
    name: 'connections-max',
    kind: 'integer',
    argument: 'n',
    help: `maximum number of client connections; lowered if "ulimit -n" leaves too few file descriptors for storage and peers (default: ${defaultLimits.clientConnectionsMax}, and in proportion fewer below 1GiB of --memory)`,
    parse: values.count(1_000_000),
  },
  {
    name: 'http-keep-alive',
    kind: 'duration',
    argument: 'duration',
    help: `how long an idle HTTP connection stays open; set it above the idle timeout of a proxy or load balancer in front (default: ${defaultTimings.httpIdleMs / 1000}s)`,
    parse: values.keepAlive,
  },
  { name: 'no-http-api', kind: 'switch', help: 'serve neither the HTTP API (/v1) nor the dashboard (/ui/)' },
  {
    name: 'redis-port',
    kind: 'integer',
    argument: 'port',
    help: 'also serve the Redis protocol, on this port of --host; 0 picks a free port (default: off)',
    parse: values.port,
  },
  {
    name: 'redis-wait',
    kind: 'duration',
    argument: 'duration',
    help: `how long a Redis command waits through an outage before it fails with TRYAGAIN or UNKNOWN; with 0s it fails after one attempt of about 5s (default: ${defaultTimings.redisWaitMs / 60_000}m)`,
    parse: values.upToAnHour,
  },
  {
    name: 'redis-allow-flush',
    kind: 'switch',
    help: "allow FLUSHALL, and FLUSHDB in database 0, which also delete the keys of Kvorum's own clients",
  },
  {
    name: 'redis-failover',
    kind: 'switch',
    help: 'close the Redis port and its connections after about 10s without a quorum, so that clients move to another node; it reopens with the quorum. A node that Sentinels stop naming for packet loss closes its connections once',
  },
  {
    name: 'redis-advertise',
    kind: 'text',
    argument: 'host[:port]',
    help: 'address at which Sentinel clients reach this Redis port, such as behind NAT (default: the advertised host, and --redis-port)',
    parse: values.advertised,
  },
  {
    name: 'redis-sentinel-name',
    kind: 'text',
    argument: 'name',
    help: 'master name for which the Redis port answers as a Sentinel; use the same on all nodes (default: kvorum)',
    parse: values.sentinelName,
  },
  { name: 'metrics-debug', kind: 'switch', help: 'for Kvorum developers: also count rare code branches in /metrics' },
  {
    name: 'log-level',
    kind: 'text',
    argument: 'level',
    help: 'minimum level of the messages logged to stderr',
    choices: logLevels,
    default: 'info',
  },
  {
    name: 'log-format',
    kind: 'text',
    argument: 'format',
    help: 'log format; auto is text on a terminal and json otherwise',
    choices: ['auto', ...logFormats],
    default: 'auto',
  },
];
