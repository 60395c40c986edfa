/**
 * The server's command line.
 */
import { existsSync, readFileSync } from 'node:fs';
import { isIPv4, isIPv6 } from 'node:net';
import path from 'node:path';
import { Command, InvalidArgumentError, Option } from 'commander';
import type { Address, NodeId } from '@kvorum/common';
import {
  defaultLimits,
  defaultTimings,
  isHost,
  isWildcard,
  isZone,
  METADATA_PROTOCOL,
  NODES_MAX,
  parseAddress,
  PARTITIONS_MAX,
  protocolNames,
  ZONE_BYTES_MAX,
} from '@kvorum/common';
import type { LogFormat, LogLevel } from './adapters/logs/log-options.ts';
import { logFormats, logLevels } from './adapters/logs/log-options.ts';
import type { PeerDelay } from './adapters/websocket/delayed-transport.ts';

export interface ServerFlags {
  readonly port: number;
  readonly join: Address | undefined;
  /** The nodes that form the cluster, the first one leading the way; the same for every node. */
  readonly seeds?: readonly Address[];
  /** A node whose data are lost, and whose place this one takes if it has none. */
  readonly replace?: NodeId;
  /** The failure domain of this node. */
  readonly zone?: string;
  /** How long a node may be down before its replicas are rebuilt elsewhere; 0 for never, undefined for the default. */
  readonly deadAfterMs?: number;
  readonly host: string;
  /** Where others reach this server; without a port, at the one it listens on. */
  readonly advertise: Advertised | undefined;
  /** Further names by which requests may call this server. */
  readonly allowedHosts: readonly string[];
  readonly dataDir: string;
  readonly clusterSize: number;
  readonly replication: number;
  readonly partitions: number;
  /** What the groups that hold keys run; undefined: as the cluster was formed, or the default. */
  readonly protocol?: string;
  /** How often nodes ask each other whether they are there. */
  readonly heartbeatRoundMs: number;
  /** How long a leader may be silent before another is elected; a heartbeat round at least. */
  readonly electionTimeoutMs: number;
  /** What waits before it is sent to other nodes, for experiments. */
  readonly peerDelays: readonly PeerDelay[];
  /** Of clients, at a time. */
  readonly connectionsMax: number;
  /** `/metrics` has the coverage marks, too. */
  readonly metricsDebug?: boolean;
  readonly logLevel: LogLevel;
  readonly logFormat: LogFormat | 'auto';
  /** Absent: the node is open, without TLS or authentication. */
  readonly security?: SecurityFlags;
  /** Whether the command line says anything about how the cluster is to be formed. */
  readonly formationGiven: boolean;
}

export interface SecurityFlags {
  readonly certFile: string;
  readonly keyFile: string;
  readonly caFile: string;
  /** Holds the SHA-256 hash of the first admin token, in hexadecimal. */
  readonly adminHashFile?: string;
  /** A client certificate counts as a node only if it is valid for one of these names. */
  readonly peerNames?: readonly string[];
  /** Plaintext and anonymous clients are still served, until the cluster enforces security. */
  readonly isTransitional: boolean;
}

export interface Advertised {
  readonly host: string;
  readonly port?: number;
}

type Derived =
  | 'join'
  | 'allowedHosts'
  | 'peerDelays'
  | 'replication'
  | 'dataDir'
  | 'heartbeatRoundMs'
  | 'electionTimeoutMs'
  | 'deadAfterMs'
  | 'security'
  | 'formationGiven';

interface RawFlags extends Omit<ServerFlags, Derived> {
  readonly server?: Address;
  readonly allowedHost?: readonly string[];
  readonly peerDelay?: readonly PeerDelay[];
  readonly replication?: number;
  readonly dataDir?: string;
  readonly heartbeatRound: number;
  readonly electionTimeout?: number;
  readonly deadAfter?: number;
  readonly securityDir?: string;
  readonly tlsCert?: string;
  readonly tlsKey?: string;
  readonly tlsCa?: string;
  readonly tlsPeerNames?: readonly string[];
  readonly adminHashFile?: string;
  readonly securityTransition?: boolean;
}

const REPLICATION_DEFAULT = 3;
const HEARTBEAT_ROUND_MS_MAX = 60_000;
const ELECTION_TIMEOUT_MS_MAX = 600_000;
const TIME_MS_MIN = 10;
const DEAD_AFTER_MS_MIN = 1000;
const DEAD_AFTER_MS_MAX = 365 * 24 * 3_600_000;
const UNIT_MS: Readonly<Record<string, number>> = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 24 * 3_600_000 };
const ALLOWED_HOSTS_MAX = 100;
const PEER_DELAY_MS_MAX = 60_000;

/** Ends the process with status 1 and a sentence when the flags are wrong. */
export function parseFlags(argv: readonly string[]): ServerFlags {
  const command = createCommand().parse(argv);
  const raw = withSizeOfSeeds(command);
  const replication = raw.replication ?? Math.min(REPLICATION_DEFAULT, raw.clusterSize);
  if (replication > raw.clusterSize) {
    command.error(
      `error: --replication ${replication} needs at least as many nodes, but --cluster-size is ${raw.clusterSize}; ` +
        'raise --cluster-size or lower --replication',
    );
  }
  if (replication % 2 === 0) {
    const odd = replication - 1;
    process.stderr.write(
      `warning: --replication ${replication} survives no more failures than ${odd} would, and needs one more node for each write\n`,
    );
  }
  if (raw.server !== undefined && raw.port !== 0 && raw.server.port === raw.port && raw.server.host === raw.host) {
    command.error('error: -s is the address of this server; name another node, or omit -s on the bootstrap node');
  }
  if (raw.replace !== undefined && raw.server === undefined && raw.seeds === undefined) {
    command.error('error: --replace needs -s or --seeds to find the cluster of the lost node');
  }
  const {
    server: join,
    dataDir = `.kvorum/node-${raw.port}`,
    allowedHost: allowedHosts = [],
    peerDelay: peerDelays = [],
    deadAfter: deadAfterMs,
    ...others
  } = raw;
  const { heartbeatRound: heartbeatRoundMs, electionTimeout: electionTimeoutMs = heartbeatRoundMs, ...rest } = others;
  if (electionTimeoutMs < heartbeatRoundMs) {
    command.error(
      `error: --election-timeout ${electionTimeoutMs} is shorter than --heartbeat-round ${heartbeatRoundMs}: a leader would time out ` +
        'between heartbeats; raise --election-timeout or lower --heartbeat-round',
    );
  }
  if (deadAfterMs !== undefined && deadAfterMs > 0 && deadAfterMs < electionTimeoutMs) {
    command.error(
      `error: --dead-after is shorter than the election timeout of ${electionTimeoutMs} ms: a node would be dead as soon as it is ` +
        'suspected; raise --dead-after',
    );
  }
  const formationGiven = ['clusterSize', 'replication', 'partitions'].some(
    (name) => command.getOptionValueSource(name) === 'cli',
  );
  const derived = {
    join,
    allowedHosts,
    peerDelays,
    replication,
    dataDir,
    heartbeatRoundMs,
    electionTimeoutMs,
    formationGiven,
    ...(deadAfterMs !== undefined && { deadAfterMs }),
  };
  const security = securityOf(raw, command);
  return { ...rest, advertise: raw.advertise, ...derived, ...(security !== undefined && { security }) };
}

function securityOf(raw: RawFlags, command: Command): SecurityFlags | undefined {
  const inDirectory = (name: string): string | undefined =>
    raw.securityDir === undefined ? undefined : path.join(raw.securityDir, name);
  const {
    tlsCert: certFile = inDirectory('node.crt'),
    tlsKey: keyFile = inDirectory('node.key'),
    tlsCa: caFile = inDirectory('ca.crt'),
    adminHashFile = [inDirectory('admin.token.sha256')].find((file) => file !== undefined && existsSync(file)),
    tlsPeerNames: peerNames,
    securityTransition,
  } = raw;
  if ((certFile ?? keyFile ?? caFile ?? adminHashFile ?? peerNames ?? securityTransition) === undefined) return undefined;
  if (certFile === undefined || keyFile === undefined || caFile === undefined) {
    command.error('error: security needs --security-dir, or all of --tls-cert, --tls-key and --tls-ca');
  }
  return {
    certFile,
    keyFile,
    caFile,
    ...(adminHashFile !== undefined && { adminHashFile }),
    ...(peerNames !== undefined && { peerNames }),
    isTransitional: securityTransition === true,
  };
}

/** The seeds are the nodes that form the cluster, so that they say how many. */
function withSizeOfSeeds(command: Command): RawFlags {
  const raw = command.opts<RawFlags>();
  const { seeds } = raw;
  if (seeds === undefined) return raw;
  if (raw.server !== undefined) {
    command.error(
      'error: --seeds and -s cannot be combined: with --seeds every node starts with the same flags; omit -s',
    );
  }
  if (command.getOptionValueSource('clusterSize') === 'cli' && raw.clusterSize !== seeds.length) {
    command.error(
      `error: --cluster-size is ${raw.clusterSize}, but --seeds names ${seeds.length}: --seeds must list exactly the initial nodes ` +
        'of the cluster; omit --cluster-size',
    );
  }
  return { ...raw, clusterSize: seeds.length };
}

/** What the operator should know about where this server listens; undefined on loopback. */
export function exposureWarning(host: string): string | undefined {
  const loopback = host === 'localhost' || host === '::1' || (isIPv4(host) && host.startsWith('127.'));
  return loopback
    ? undefined
    : `listens on ${host} without authentication or encryption: anyone who can reach the port can read and write all data; ` +
        'restrict access with a firewall, or listen on 127.0.0.1';
}

function createCommand(): Command {
  return new Command('kvorum server')
    .description(
      'Runs a node of a Kvorum cluster. Without -s or --seeds it is the bootstrap node, which the other nodes join.',
    )
    .option('-p, --port <port>', 'port for clients, peers and HTTP; 0 picks a free port', port, 45678)
    .option(
      '-s, --server <host:port>',
      'address of a node of the cluster to join; once the cluster is formed, any node will do',
      address,
    )
    .option(
      '--seeds <host:port,...>',
      'addresses of all initial nodes, as their peers reach them; use the same list on every node, instead of -s',
      addresses,
    )
    .option(
      '--replace <node>',
      'replace a node that lost its data, such as n3, and recover the data from its peers; ignored once this node has data',
      node,
    )
    .option(
      '--zone <label>',
      'failure domain of this node, such as a rack or an availability zone; the replicas of each key are spread over zones',
      zone,
    )
    .option(
      '--dead-after <duration>',
      `how long a node may be down before its replicas are rebuilt on a spare or on the other nodes, such as 90s or 1h, or off; use the same value on every node (default: ${defaultTimings.deadAfterMs / 60_000}m)`,
      deadAfter,
    )
    .option(
      '--host <host>',
      'address to listen on; there is no authentication, so anyone who can reach it can read and write all data',
      notEmpty,
      '127.0.0.1',
    )
    .option(
      '--advertise <host[:port]>',
      'address at which clients and peers reach this node, if it differs from the listen address, as with a mapped container port',
      advertised,
    )
    .option(
      '--allowed-host <name>',
      'additional host name to accept in requests, such as that of a proxy; may be repeated (default: none)',
      hostName,
    )
    .option('--data-dir <dir>', 'data directory (default: .kvorum/node-PORT)', notEmpty)
    .option('--security-dir <dir>', 'host folder from "kvorum security init"; turns on TLS and tokens', notEmpty)
    .option('--tls-cert <file>', 'certificate of this node, followed by its intermediates (PEM)', notEmpty)
    .option('--tls-key <file>', 'private key of the certificate (PEM)', notEmpty)
    .option('--tls-ca <file>', 'CA certificates that peers are verified against (PEM)', notEmpty)
    .option('--tls-peer-names <name,...>', 'names that count as nodes', (text) => notEmpty(text).split(','))
    .option('--admin-hash-file <file>', 'SHA-256 hash of the first admin token', notEmpty)
    .option('--security-transition', 'also serve plaintext and anonymous clients, until security is enforced')
    .option(
      '--cluster-size <n>',
      'number of initial nodes, including this one (bootstrap node only)',
      count(NODES_MAX),
      3,
    )
    .option(
      '--replication <n>',
      'number of replicas of each key, preferably odd (bootstrap node only; default: 3, or the cluster size if smaller)',
      count(NODES_MAX),
    )
    .option(
      '--partitions <n>',
      'number of groups that the keys are partitioned into (bootstrap node only)',
      count(PARTITIONS_MAX),
      12,
    )
    .addOption(
      new Option(
        '--protocol <name>',
        `replication protocol, set permanently by the bootstrap node (default: ${METADATA_PROTOCOL}); the others are for comparison. A joining node uses the protocol of its cluster, and exits if this flag names a different one`,
      ).choices(protocolNames),
    )
    .option(
      '--heartbeat-round <ms>',
      'interval between heartbeats; grows automatically when peers respond slowly',
      milliseconds(HEARTBEAT_ROUND_MS_MAX),
      defaultTimings.heartbeatRoundMs,
    )
    .option(
      '--election-timeout <ms>',
      'how long a leader may be unresponsive before an election starts (default: one heartbeat round)',
      milliseconds(ELECTION_TIMEOUT_MS_MAX),
    )
    .option(
      '--peer-delay <host:port=ms>',
      'for experiments: delay messages to the given node; may be repeated (default: none)',
      peerDelay,
    )
    .option(
      '--connections-max <n>',
      'maximum number of client connections; lowered if "ulimit -n" leaves too few file descriptors for storage and peers',
      count(1_000_000),
      defaultLimits.clientConnectionsMax,
    )
    .option('--metrics-debug', 'for Kvorum developers: also count rare code branches in /metrics')
    .addOption(
      new Option('--log-level <level>', 'minimum level of the messages logged to stderr')
        .choices(logLevels)
        .default('info'),
    )
    .addOption(
      new Option('--log-format <format>', 'log format; auto is text on a terminal and json otherwise')
        .choices(['auto', ...logFormats])
        .default('auto'),
    )
    .version(packageVersion(), '-V, --version', 'prints the version')
    .helpOption('-h, --help', 'prints this help')
    .allowExcessArguments(false)
    .showHelpAfterError('(kvorum server --help explains the flags)')
    .addHelpText('after', examples);
}

const examples = `
A three-node cluster on this machine, one terminal per node:
  kvorum server -p 45678
  kvorum server -p 45679 -s 127.0.0.1:45678
  kvorum server -p 45680 -s 127.0.0.1:45678

The same cluster with --seeds, run once for each port:
  kvorum server -p PORT --seeds 127.0.0.1:45678,127.0.0.1:45679,127.0.0.1:45680

Six nodes, five replicas of each key:
  kvorum server -p 45678 --cluster-size 6 --replication 5

A further server waits as a spare, until it is added or a dead node's replicas need it:
  kvorum server -p 45681 -s 127.0.0.1:45678
  kvorum cluster add 127.0.0.1:45681 -s 127.0.0.1:45678

Restart a stopped node with the same command; it finds its data in --data-dir.
kvorum server inspect DIR summarizes a data directory and checks it for corruption.
kvorum server repair DIR makes a node with corrupt data recover from its peers.
http://HOST:PORT/livez, /readyz, /healthz and /status report health; /metrics serves Prometheus metrics.
`;

function port(text: string): number {
  const value = Number(text);
  if (!/^\d+$/.test(text) || value > 65535) throw new InvalidArgumentError('A port is a whole number from 0 to 65535.');
  return value;
}

function node(text: string): NodeId {
  const [, digits = ''] = /^n?([1-9]\d{0,8})$/.exec(text) ?? [];
  if (digits === '') throw new InvalidArgumentError('It must be a node ID, for example n3.');
  return Number(digits);
}

function zone(text: string): string {
  if (isZone(text)) return text;
  throw new InvalidArgumentError(
    `It must be up to ${ZONE_BYTES_MAX} letters, digits and . _ : / = -, and start with a letter or digit, for example eu-west-1a.`,
  );
}

/** In milliseconds; 0 for `off`. */
function deadAfter(text: string): number {
  if (text === 'off') return 0;
  const [, amount, unit = ''] = /^(\d+(?:\.\d+)?)(ms|s|m|h|d)$/.exec(text) ?? [];
  const ms = Math.round(Number(amount) * (UNIT_MS[unit] ?? NaN));
  if (ms >= DEAD_AFTER_MS_MIN && ms <= DEAD_AFTER_MS_MAX) return ms;
  throw new InvalidArgumentError(
    'It must be off, or a duration from 1s to 365d with its unit, for example 90s, 5m or 1h.',
  );
}

function address(text: string): Address {
  const parsed = parseAddress(text);
  if (parsed === undefined) throw new InvalidArgumentError('It must be HOST:PORT, for example 127.0.0.1:45678.');
  return parsed;
}

function advertised(text: string): Advertised {
  const isHostAlone = isIPv6(text) || (isHost(text) && !text.includes(':'));
  const parsed = parseAddress(text) ?? (isHostAlone ? { host: text } : undefined);
  if (parsed === undefined)
    throw new InvalidArgumentError('It must be HOST or HOST:PORT, for example db-1 or db-1.example:7000.');
  if (isWildcard(parsed.host)) throw new InvalidArgumentError('A wildcard address cannot be advertised.');
  return parsed;
}

function addresses(text: string): readonly Address[] {
  if (text === '') throw new InvalidArgumentError('It must name at least one node.');
  const names = text.split(',');
  if (names.length > NODES_MAX) throw new InvalidArgumentError(`No more than ${NODES_MAX} nodes.`);
  const twice = names.find((name, place) => names.indexOf(name) !== place);
  if (twice !== undefined) throw new InvalidArgumentError(`${twice} is listed twice.`);
  return names.map((name) => {
    const parsed = parseAddress(name);
    if (parsed !== undefined) return parsed;
    throw new InvalidArgumentError(`'${name}' must be HOST:PORT, for example db-1:45678,db-2:45678,db-3:45678.`);
  });
}

/** Nothing would silently be everywhere, or here. */
function notEmpty(text: string): string {
  if (text === '') throw new InvalidArgumentError('It must not be empty.');
  return text;
}

/** Collects the names of a flag that may be repeated. */
function hostName(text: string, before: readonly string[] = []): readonly string[] {
  if (!/^[0-9A-Za-z_](?:[0-9A-Za-z._-]{0,251}[0-9A-Za-z_])?$/.test(text)) {
    throw new InvalidArgumentError('It must be a host name without scheme and port, for example db.example.');
  }
  if (before.length === ALLOWED_HOSTS_MAX) throw new InvalidArgumentError(`No more than ${ALLOWED_HOSTS_MAX} names.`);
  return [...before, text];
}

/** Collects the delays of a flag that may be repeated. */
function peerDelay(text: string, before: readonly PeerDelay[] = []): readonly PeerDelay[] {
  const [, name = '', digits = ''] = /^(.*)=(\d{1,5}(?:\.\d+)?)$/.exec(text) ?? [];
  const [address, ms] = [parseAddress(name), Number(digits)];
  if (address === undefined || ms > PEER_DELAY_MS_MAX) {
    throw new InvalidArgumentError(
      `It must be HOST:PORT=MS with up to ${PEER_DELAY_MS_MAX} ms, for example 127.0.0.1:45679=100.`,
    );
  }
  if (before.length === NODES_MAX) throw new InvalidArgumentError(`No more than ${NODES_MAX} nodes.`);
  return [...before, { address, ms }];
}

function count(max: number): (text: string) => number {
  return (text) => wholeNumber(text, 1, max);
}

function milliseconds(max: number): (text: string) => number {
  return (text) => wholeNumber(text, TIME_MS_MIN, max);
}

function wholeNumber(text: string, min: number, max: number): number {
  const value = Number(text);
  if (!/^\d+$/.test(text) || value < min || value > max) {
    throw new InvalidArgumentError(`It must be a whole number from ${min} to ${max}.`);
  }
  return value;
}

/** Of this package; the file stands beside dist and src. */
export function packageVersion(): string {
  const file = readFileSync(new URL('../package.json', import.meta.url), 'utf8');
  return (JSON.parse(file) as { version: string }).version;
}
