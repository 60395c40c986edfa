/**
 * Turns the server's flags, variables and configuration file into ServerFlags, and checks the options against each
 * other. config/options.ts has the table of options.
 */
import { existsSync, readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { hostname } from 'node:os';
import path from 'node:path';
import { Command } from 'commander';
import type { Address, NodeId } from '@kvorum/common';
import { hideTokens, isLoopback } from '@kvorum/common/internal';
import type { LogFormat, LogLevel } from '../adapters/logs/log-options.ts';
import { logOutput } from '../adapters/logs/log-output.ts';
import type { PeerDelay } from '../adapters/websocket/delayed-transport.ts';
import type { MemoryBudget } from './memory-budget.ts';
import { memoryBudget } from './memory-budget.ts';
import { connectionsWithin } from './memory-shares.ts';
import { serverOptions } from './options.ts';
import type { SecurityFlags, SecurityOptions } from './security-flags.ts';
import { securityFlags } from './security-flags.ts';
import type { Setting } from './setting.ts';
import { ConfigError } from './setting.ts';
import { applyVariablesAndFile, isGiven, toFlag } from './sources.ts';
import type { Advertised } from './values.ts';
import { refuseUnknownVariables } from './variables.ts';

export type { SecurityFlags };

export interface ServerFlags {
  /** The absolute path of `--config`. @internal */
  readonly configFile?: string;
  readonly port: number;
  readonly join: Address | undefined;
  /** The initial nodes of the cluster, the first of which is the bootstrap node. The list is the same on every node. */
  readonly seeds?: readonly Address[];
  /** The only seed, if it is a name that may stand for several servers. @internal */
  readonly seedName?: {
    readonly address: Address;
    /** Whether the flags also fit a cluster of this node alone, which advertises the name. */
    readonly mayBeSole: boolean;
    readonly lacksClusterSize: boolean;
  };
  /** A node that has lost its data. This node replaces it, unless this node already has data. */
  readonly replace?: NodeId;
  /** The failure domain of this node. */
  readonly zone?: string;
  /** How long a node may be down before its replicas are rebuilt elsewhere; 0 for never, undefined for the default. */
  readonly deadAfterMs?: number;
  /** The time between scrubs; 0 for none, undefined for the default. */
  readonly scrubIntervalMs?: number;
  /** How long the server keeps serving after a stop signal, while its probes fail. */
  readonly shutdownDelayMs?: number;
  readonly host: string;
  /** The address at which others reach this server. Its port defaults to the one that the server listens on. */
  readonly advertise: Advertised | undefined;
  /** Additional host names to accept in requests. */
  readonly allowedHosts: readonly string[];
  readonly dataDir: string;
  readonly clusterSize: number;
  readonly replication: number;
  /** Undefined leaves the choice to the formation of the cluster. */
  readonly partitions?: number;
  /** The replication protocol of the groups that hold keys; undefined for the cluster's own, or the default. */
  readonly protocol?: string;
  /** The interval between heartbeats. */
  readonly heartbeatRoundMs: number;
  /** How long a leader may be silent before another is elected; at least one heartbeat round. */
  readonly electionTimeoutMs: number;
  /** Artificial delays of the frames to other nodes, for experiments. */
  readonly peerDelays: readonly PeerDelay[];
  /** The maximum number of concurrent client connections. */
  readonly connectionsMax: number;
  /** @internal */
  readonly memory: MemoryBudget;
  /** The ceiling on received replica snapshots, in bytes per second; undefined for none. @internal */
  readonly transferRate?: number;
  /** How long an idle HTTP connection stays open; undefined for the default. */
  readonly httpIdleMs?: number;
  /** False with --no-http-api. */
  readonly httpApi?: boolean;
  /** The port of the Redis protocol; undefined if it is off. */
  readonly redisPort?: number;
  /** How long a Redis command waits through an outage; undefined for the default. @internal */
  readonly redisWaitMs?: number;
  /** The address of the Redis port that Sentinel clients are given; undefined for the default. @internal */
  readonly redisAdvertise?: Advertised;
  /** The master name of Sentinel clients; undefined for the default. @internal */
  readonly redisSentinelName?: string;
  /** Whether the Redis port closes while the node reaches no quorum. @internal */
  readonly redisFailover?: boolean;
  /** Whether the Redis port serves FLUSHALL, and FLUSHDB in database 0. @internal */
  readonly redisAllowFlush?: boolean;
  /** Whether `/metrics` also reports the coverage marks. */
  readonly metricsDebug?: boolean;
  readonly logLevel: LogLevel;
  readonly logFormat: LogFormat | 'auto';
  /** Absent: the node is open, without TLS or authentication. */
  readonly security?: SecurityFlags;
  /** Whether --cluster-size or --replication was given. */
  readonly formationGiven: boolean;
}

/** The fields of ServerFlags that are computed or renamed from the parsed options. */
type Derived =
  | 'join'
  | 'allowedHosts'
  | 'peerDelays'
  | 'replication'
  | 'dataDir'
  | 'heartbeatRoundMs'
  | 'electionTimeoutMs'
  | 'deadAfterMs'
  | 'scrubIntervalMs'
  | 'shutdownDelayMs'
  | 'httpIdleMs'
  | 'redisWaitMs'
  | 'connectionsMax'
  | 'memory'
  | 'security'
  | 'formationGiven';

interface RawFlags extends Omit<ServerFlags, Derived>, SecurityOptions {
  readonly config?: string;
  readonly insecure?: boolean;
  readonly server?: Address;
  readonly allowedHost?: readonly string[];
  readonly peerDelay?: readonly PeerDelay[];
  readonly replication?: number;
  readonly dataDir?: string;
  readonly heartbeatRound: number;
  readonly electionTimeout?: number;
  readonly deadAfter?: number;
  readonly scrubInterval?: number;
  readonly shutdownDelay?: number;
  readonly httpKeepAlive?: number;
  readonly redisWait?: number;
  readonly connectionsMax?: number;
  readonly memory?: number;
}

const REPLICATION_DEFAULT = 3;

/** Prints an error and ends the process with status 1 if the options are invalid. */
export function parseFlags(argv: readonly string[], env: NodeJS.ProcessEnv = process.env): ServerFlags {
  const command = createCommand().parse(argv);
  let settings: readonly Setting[] = [];
  try {
    refuseUnknownVariables(env);
    settings = applyVariablesAndFile(command, env);
    return toServerFlags(command);
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    const lines = [`error: ${error.message}`, ...originLines(error.message, settings)];
    return command.error(lines.map(printable).join('\n'));
  }
}

function warn(message: string): void {
  logOutput().stream.write(`warning: ${message}\n`);
}

/**
 * The lines that say where the flags in an error message were set, since the operator may have used a variable or the
 * file.
 */
function originLines(message: string, settings: readonly Setting[]): string[] {
  const words = message.split(/[^\w-]+/);
  const isMentioned = ({ option: { name, short } }: Setting): boolean =>
    words.includes(`--${name}`) || (short !== undefined && words.includes(`-${short}`));
  return settings.filter(isMentioned).map(({ option, origin }) => `(--${option.name} is set by ${origin})`);
}

/** Makes control characters visible, such as the CR that an environment file from Windows leaves in a value. */
function printable(text: string): string {
  return text.replaceAll(/[\p{Cc}\p{Cf}]/gu, (character) => `\\u{${character.codePointAt(0)?.toString(16)}}`);
}

function checkReplication(raw: RawFlags, replication: number): void {
  if (replication > raw.clusterSize) {
    throw new ConfigError(
      `--replication ${replication} needs at least as many nodes, but --cluster-size is ${raw.clusterSize}; ` +
        'raise --cluster-size or lower --replication',
    );
  }
  if (replication % 2 === 0) {
    const odd = replication - 1;
    warn(
      `--replication ${replication} survives no more failures than ${odd} would, and needs one more node for each write`,
    );
  }
}

/** Checks the flags that name ports and other servers, and those that depend on them. */
function checkAddresses(raw: RawFlags): void {
  const joinsItself = raw.port !== 0 && raw.server?.port === raw.port && raw.server.host === raw.host;
  if (joinsItself) {
    throw new ConfigError(
      '-s is the address of this server; name another node, or omit -s on the bootstrap node of a new cluster',
    );
  }
  if (raw.redisPort === raw.port && raw.port !== 0)
    throw new ConfigError(`--redis-port and -p are both ${raw.port}; the Redis protocol needs a port of its own`);
  if (raw.redisPort === undefined && (raw.redisAdvertise ?? raw.redisSentinelName ?? raw.redisFailover))
    warn('--redis-failover, --redis-advertise and --redis-sentinel-name have no effect without --redis-port');
  if (raw.replace !== undefined && raw.server === undefined && raw.seeds === undefined) {
    throw new ConfigError('--replace needs -s or --seeds to find the cluster of the lost node');
  }
}

/** A node with a used directory may start without a size, and so may a replacement. Neither forms a cluster. */
function requireSizeOfNewNode({ seedName, replace }: RawFlags, dataDir: string): void {
  if (seedName?.lacksClusterSize !== true || replace !== undefined) return;
  if (existsSync(path.join(dataDir, 'FORMAT'))) return;
  throw new ConfigError(
    `--seeds is the one name ${seedName.address.host}, which may not list all servers yet, so a new node needs --cluster-size; ` +
      'give every node the number of initial nodes, such as 3, or 1 for a cluster of this node alone',
  );
}

/** @internal */
export function defaultDataDir(port: number): string {
  return `.kvorum/node-${port}`;
}

function toServerFlags(command: Command): ServerFlags {
  const raw = withSizeOfSeeds(command);
  const replication = raw.replication ?? Math.min(REPLICATION_DEFAULT, raw.clusterSize);
  checkReplication(raw, replication);
  checkAddresses(raw);
  const {
    config,
    server: join,
    dataDir = defaultDataDir(raw.port),
    allowedHost: allowedHosts = [],
    peerDelay: peerDelays = [],
    deadAfter: deadAfterMs,
    scrubInterval: scrubIntervalMs,
    shutdownDelay: shutdownDelayMs,
    httpKeepAlive: httpIdleMs,
    redisWait: redisWaitMs,
    heartbeatRound: heartbeatRoundMs,
    electionTimeout: electionTimeoutMs = heartbeatRoundMs,
    ...rest
  } = raw;
  requireSizeOfNewNode(raw, dataDir);
  if (electionTimeoutMs < heartbeatRoundMs) {
    throw new ConfigError(
      `--election-timeout ${electionTimeoutMs} is shorter than --heartbeat-round ${heartbeatRoundMs}: a leader would time out ` +
        'between heartbeats; raise --election-timeout or lower --heartbeat-round',
    );
  }
  if (deadAfterMs !== undefined && deadAfterMs > 0 && deadAfterMs < electionTimeoutMs) {
    throw new ConfigError(
      `--dead-after is shorter than the election timeout of ${electionTimeoutMs} ms: a node would be dead as soon as it is ` +
        'suspected; raise --dead-after',
    );
  }
  const formationGiven = ['clusterSize', 'replication'].some((name) => isGiven(command, name));
  const memory = memoryBudget(raw.memory);
  const derived = {
    memory,
    connectionsMax: raw.connectionsMax ?? connectionsWithin(memory.bytes),
    join,
    allowedHosts,
    peerDelays,
    replication,
    dataDir,
    heartbeatRoundMs,
    electionTimeoutMs,
    formationGiven,
    ...(config !== undefined && { configFile: path.resolve(config) }),
    ...(deadAfterMs !== undefined && { deadAfterMs }),
    ...(scrubIntervalMs !== undefined && { scrubIntervalMs }),
    ...(shutdownDelayMs !== undefined && { shutdownDelayMs }),
    ...(httpIdleMs !== undefined && { httpIdleMs }),
    ...(redisWaitMs !== undefined && { redisWaitMs }),
  };
  const security = securityFlags(raw);
  if (security === undefined && raw.insecure !== true && !isLoopback(raw.host)) {
    throw new ConfigError(
      `--host ${raw.host} without certificates lets anyone who can reach the server read and write all data; secure it with ` +
        '"kvorum security init" and --security-dir, listen on 127.0.0.1, or pass --insecure if you trust the whole network',
    );
  }
  return { ...rest, advertise: raw.advertise, ...derived, ...(security !== undefined && { security }) };
}

/**
 * Returns the flags with the cluster size that the seeds imply. A list of seeds gives the cluster's size. A seed name
 * does not, because its DNS answer may still be incomplete.
 */
function withSizeOfSeeds(command: Command): RawFlags {
  const raw = command.opts<RawFlags>();
  const { seeds } = raw;
  if (seeds === undefined) return raw;
  if (raw.server !== undefined) {
    throw new ConfigError(
      '--seeds and -s cannot be combined: with --seeds every node starts with the same flags; omit -s',
    );
  }
  const [seed] = seeds;
  if (seed !== undefined && seeds.length === 1 && mayBeShared(seed.host, raw.host)) {
    const isOneOrUnset = (name: 'clusterSize' | 'replication'): boolean => !isGiven(command, name) || raw[name] === 1;
    const isAdvertised = raw.advertise?.host === seed.host && (raw.advertise.port ?? raw.port) === seed.port;
    const mayBeSole = isAdvertised && isOneOrUnset('clusterSize') && isOneOrUnset('replication');
    return { ...raw, seedName: { address: seed, mayBeSole, lacksClusterSize: !isGiven(command, 'clusterSize') } };
  }
  if (isGiven(command, 'clusterSize') && raw.clusterSize !== seeds.length) {
    throw new ConfigError(
      `--cluster-size is ${raw.clusterSize}, but --seeds names ${seeds.length}: --seeds must list exactly the initial nodes ` +
        'of the cluster, or be one DNS name for all of them; list them all and omit --cluster-size',
    );
  }
  return { ...raw, clusterSize: seeds.length };
}

/** Whether the seed may name several servers; false for an IP address and for the names of this machine. */
function mayBeShared(seedHost: string, ownHost: string): boolean {
  return isIP(seedHost) === 0 && !['localhost', hostname(), ownHost].includes(seedHost);
}

function createCommand(): Command {
  const command = new Command('kvorum server').description(
    'Runs a node of a Kvorum cluster. Without -s or --seeds it is the bootstrap node, which the other nodes join.',
  );
  for (const option of serverOptions) command.addOption(toFlag(option));
  return command
    .version(packageVersion(), '-V, --version', 'prints the version')
    .helpOption('-h, --help', 'prints this help')
    .allowExcessArguments(false)
    .configureOutput({ outputError: (text, write) => write(hideTokens(text)) })
    .showHelpAfterError('(kvorum server --help explains the flags)')
    .addHelpText('after', examples);
}

const examples = `
Each flag is also a variable and a key of the --config file, in that order of precedence:
  --data-dir /data    KVORUM_DATA_DIR=/data    data-dir = "/data"

A three-node cluster on this machine, one terminal per node:
  kvorum server -p 45678
  kvorum server -p 45679 -s 127.0.0.1:45678
  kvorum server -p 45680 -s 127.0.0.1:45678

The same cluster with --seeds, run once for each port:
  kvorum server -p PORT --seeds 127.0.0.1:45678,127.0.0.1:45679,127.0.0.1:45680

Three machines behind one DNS name, such as a headless Service, run on each:
  kvorum server --host 0.0.0.0 --seeds peers.example:45678 --cluster-size 3 --advertise HOST --security-dir certs/HOST

The cluster on this machine with TLS and tokens:
  kvorum security init certs --hosts 127.0.0.1
  kvorum server -p PORT --seeds 127.0.0.1:45678,127.0.0.1:45679,127.0.0.1:45680 --security-dir certs/127.0.0.1

Six nodes, five replicas of each key:
  kvorum server -p 45678 --cluster-size 6 --replication 5

A further server waits as a spare, until it is added or a dead node's replicas need it:
  kvorum server -p 45681 -s 127.0.0.1:45678
  kvorum cluster add 127.0.0.1:45681 -s 127.0.0.1:45678

Restart a stopped node with the same command; it finds its data in --data-dir.
kvorum server inspect DIR summarizes a data directory and checks it for corruption.
kvorum server repair DIR makes a node with corrupt data recover from its peers.
kvorum server salvage DIR... --output FILE turns the directories of stopped nodes into a backup.
http://HOST:PORT/livez, /readyz, /servingz, /healthz and /status report health; /metrics serves Prometheus metrics.
`;

/** Reads this package's version from its package.json, which is next to both dist and src. */
export function packageVersion(): string {
  const file = readFileSync(new URL('../../package.json', import.meta.url), 'utf8');
  return (JSON.parse(file) as { version: string }).version;
}
