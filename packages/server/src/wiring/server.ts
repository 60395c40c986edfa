/**
 * The server's composition root: it opens the data directory and the port, and wires the node to its adapters.
 */
import { hostname } from 'node:os';
import path from 'node:path';
import { crc32 } from 'node:zlib';
import type { Address, Credential } from '@kvorum/common';
import {
  defaultTimings,
  formatAddress,
  isWildcard,
  MetricsRegistry,
  settingsWith,
  useNativeCrc32,
} from '@kvorum/common';
import { pluralize, reportViolationsTo, showSize, timingsFor } from '@kvorum/common/internal';
import { ClientRegistry } from '../adapters/clients/client-registry.ts';
import type { DataDirectory } from '../adapters/storage/data-directory.ts';
import { claimDirectory } from '../adapters/storage/data-directory.ts';
import { watchDirectory } from '../adapters/storage/directory-watch.ts';
import { checkDataFormat, raiseDataFormat } from '../adapters/storage/format-file.ts';
import { hideFromGit } from '../adapters/storage/ignored-directory.ts';
import { purgedFiles } from '../adapters/storage/purged-files.ts';
import { fileDisposal } from '../adapters/storage/removed-data.ts';
import type { Storages } from '../adapters/storage/storages.ts';
import { openStorages } from '../adapters/storage/storages.ts';
import { keepYoungGenerationSmall, setV8Flags } from '../adapters/process/v8-flags.ts';
import { systemClock } from '../adapters/process/system-clock.ts';
import { descriptorLimit } from '../adapters/process/descriptor-limit.ts';
import type { ProcessMetrics } from '../adapters/process/process-metrics.ts';
import { watchProcess } from '../adapters/process/process-metrics.ts';
import { sha256Digest } from '../adapters/process/sha256-digest.ts';
import type { StartStep } from '../adapters/process/start-progress.ts';
import { listensOn } from '../adapters/process/start-progress.ts';
import { SILENCE_MS_MAX, watchFromMainThread } from '../adapters/process/start-watch.ts';
import { abandonStorageThread } from '../adapters/process/storage-thread.ts';
import { systemRandom } from '../adapters/process/system-random.ts';
import { metricsText } from '../adapters/http/metrics-text.ts';
import type { HostNames } from '../adapters/http/origin-check.ts';
import { hostNames } from '../adapters/http/origin-check.ts';
import type { PageSources } from '../adapters/http/pages.ts';
import type { PortClaim } from '../adapters/http/port-claim.ts';
import { claimPort } from '../adapters/http/port-claim.ts';
import { RequestGuard } from '../adapters/http/request-guard.ts';
import { SocketBudget } from '../adapters/http/socket-budget.ts';
import type { WebServer } from '../adapters/http/web-server.ts';
import { listen } from '../adapters/http/web-server.ts';
import { logOutput } from '../adapters/logs/log-output.ts';
import type { ThrottledLogger } from '../adapters/logs/throttled-logger.ts';
import { throttledLogger } from '../adapters/logs/throttled-logger.ts';
import { createLogger } from '../adapters/logs/winston-logger.ts';
import { isValidFor } from '../adapters/tls/certificate-names.ts';
import { DelayedTransport } from '../adapters/websocket/delayed-transport.ts';
import { peerProtocolsAt, readPeerHeaders } from '../adapters/websocket/peer-handshake.ts';
import { WsClientTransport } from '../adapters/websocket/ws-client-transport.ts';
import { createWsDialer } from '../adapters/websocket/ws-dialer.ts';
import { WsPeerTransport } from '../adapters/websocket/ws-peer-transport.ts';
import { limitsWithin, MEMORY_BYTES_DEFAULT } from '../config/memory-shares.ts';
import { SCRUB_INTERVAL_MS_DEFAULT } from '../config/values.ts';
import { checkMayRunOpen } from '../core/node/access/access-control.ts';
import { seesQuota, withVisibleQuotas } from '../core/node/access/visible-quotas.ts';
import { CorruptRecord, Node, protocols } from '../core/index.ts';
import { warnUnlessLinearizable } from '../core/lab/consistency-warning.ts';
import { embedding } from '../process/embedding.ts';
import type { ServerFlags } from '../config/flags.ts';
import { defaultDataDir, packageVersion } from '../config/flags.ts';
import { flags } from '../config/command-line.ts';
import { NodeActivity } from './node-activity.ts';
import type { NodeApiComponents } from './node-api.ts';
import type { NodeMemory } from './node-memory.ts';
import { watchMemory } from './node-memory.ts';
import { NodeMetrics } from './node-metrics.ts';
import { nodeProbes } from './node-probes.ts';
import type { NodeSecurity } from './node-security.ts';
import { loadSecurity } from './node-security.ts';
import type { PasswordCheck, RedisPort } from '../process/open-redis-port.ts';
import { openSeedName } from './seed-name-port.ts';
import { logFormat, startProgress } from '../process/server-start.ts';
import { Shutdown } from './shutdown.ts';
import { signalActions } from '../process/signals.ts';
import type { Failure } from '../process/start-failure.ts';
import { describeFailure, describeSilentThread, describeStorageFailure } from '../process/start-failure.ts';
import { violationReporter } from './violation-reporter.ts';

const { heartbeatRoundMs, electionTimeoutMs, deadAfterMs = defaultTimings.deadAfterMs } = flags;
const settings = settingsWith({
  limits: {
    ...limitsWithin(flags.memory.bytes),
    clientConnectionsMax: flags.connectionsMax,
    ...(flags.transferRate !== undefined && { snapshotBytesPerSecond: flags.transferRate }),
  },
  timings: {
    ...timingsFor(heartbeatRoundMs, electionTimeoutMs),
    deadAfterMs,
    httpIdleMs: flags.httpIdleMs ?? defaultTimings.httpIdleMs,
    redisWaitMs: flags.redisWaitMs ?? defaultTimings.redisWaitMs,
  },
});
const metrics = new MetricsRegistry();
const isTerminal = process.stderr.isTTY;
const logWriter = createLogger({
  level: flags.logLevel,
  format: logFormat,
  color: isTerminal && process.env['NO_COLOR'] === undefined && process.env['TERM'] !== 'dumb',
  droppedLines: metrics.counter('log_lines_dropped_total'),
});
const logger = throttledLogger(
  logWriter,
  systemClock,
  settings.timings.logThrottleMs,
  settings.limits.loggedSubjectsMax,
);
/** The parts that have started so far. Until they are set, a connection is told that the node is just starting. */
const running: {
  security?: NodeSecurity;
  directory?: DataDirectory;
  node?: Node;
  /** The advertised address. */
  address?: Address;
  memory?: NodeMemory;
  redis?: RedisPort;
  transport?: WsPeerTransport;
  storages?: Storages;
  storageFailure?: string;
} = {};
const shutdown = new Shutdown(logger, logWriter, settings.timings);

useNativeCrc32(crc32);
reportViolationsTo(violationReporter(metrics, logWriter));

/** Stops the node at once, and ends the process once the reason is logged. */
function fail(failure: Failure, cause?: unknown): void {
  running.node?.stop();
  if (running.node === undefined) undoFirstStart();
  embedding?.onFailure(failure, cause);
  shutdown.fail(failure);
}

function undoFirstStart(): void {
  if (running.directory === undefined) return;
  // The thread must not write to the directory again.
  void abandonStorageThread();
  running.directory.markStartFailed();
}

/** Records the corruption that stops a running node, so that after a restart it leads no group and rebuilds. */
function rememberDamage(error: unknown): void {
  if (error instanceof CorruptRecord) running.storages?.scrubber.onDamage(error);
}

async function giveUpStart(): Promise<void> {
  const failure = describeSilentThread(SILENCE_MS_MAX, flags);
  if (await abandonStorageThread()) shutdown.fail(failure);
  else shutdown.abort(failure);
}

signalActions.reload = () => {
  if (running.security !== undefined) void running.security.certificates.reload();
  else logger.info('SIGHUP: ignored; SIGTERM stops the server', { event: 'signal.ignored' });
};
process.on('uncaughtException', (error) => {
  rememberDamage(error);
  fail(describeFailure(error, flags), error);
});

watchFromMainThread(
  startProgress,
  (lines) => logOutput().stream.write(lines),
  () => void giveUpStart(),
);
startServer(flags, logger).catch((error: unknown) => fail(describeFailure(error, flags), error));

/** Loads the certificates, opens the storage and then the ports, and starts the node on them. */
async function startServer(flags: ServerFlags, logger: ThrottledLogger): Promise<void> {
  // The port is claimed first, so that a start that cannot listen creates no data directory.
  startProgress.enter('port');
  const port = embedding?.port ?? (await claimPort(flags));
  startProgress.setPort(port.port);
  if (flags.security !== undefined) {
    startProgress.enter('certificates');
    running.security = await loadSecurity(flags.security, advertisedHost(flags), { logger, metrics });
  }
  const { security } = running;

  startProgress.enter('lock');
  const directory = embedding?.directory ?? claimDirectory(path.resolve(flags.dataDir));
  running.directory = directory;
  process.on('exit', () => directory.release());
  if (embedding === undefined && flags.dataDir === defaultDataDir(flags.port)) hideFromGit(directory.path);
  checkDataFormat(directory.path);
  const onStorageFailure = (error: Error): void => {
    running.storageFailure = error.message;
    rememberDamage(error);
    fail(describeStorageFailure(error, directory.path, flags), error);
  };
  const onFull = (isFull: boolean): void => {
    if (isFull) logger.warn(fullDiskWarning(directory.path));
    else logger.info(`disk space is available in ${directory.path} again; writing resumed`);
  };
  const events = { onFailure: onStorageFailure, onFull, onStep: (step: StartStep) => startProgress.enter(step) };
  // The node sets the format through `onClusterVersion`, once it knows its cluster's version.
  let dataFormat = 0;
  const storages = await openStorages(directory.path, events, {
    dataFormat: () => dataFormat,
    scrubIntervalMs: flags.scrubIntervalMs ?? SCRUB_INTERVAL_MS_DEFAULT,
    clock: systemClock,
    metrics,
    logger,
    ...settings,
  });

  // The storage thread has started by now, as V8's flags require.
  setV8Flags();
  if (flags.memory.bytes < MEMORY_BYTES_DEFAULT / 2) keepYoungGenerationSmall();
  const onTraffic = (bytes: number): void => running.memory?.onTraffic(bytes);
  const onDirectoryGone = (error: Error): void => {
    running.storageFailure = error.message;
    fail(describeFailure(error, flags));
  };
  const { directoryWatchMs } = settings.timings;
  const onIntact = (): void => embedding?.onDataIntact(logger);
  watchDirectory(directory.path, directoryWatchMs, onDirectoryGone, () => storages.isErasing, onIntact);
  // Check that the node may run without security. The node checks this too, but only after the port has opened.
  if (security === undefined) checkMayRunOpen(storages.records);

  const processMetrics = watchProcess(metrics, systemClock, settings.timings, directory.path);
  const budget = socketBudget(flags);
  const registry = new ClientRegistry({
    budget,
    clock: systemClock,
    logger,
    metrics,
    onTraffic,
    tokens: () => running.node,
  });
  const memory = watchMemory(flags.memory, { limits: settings.limits, logger, metrics, storages, registry });
  running.memory = memory;

  const guard = security && new RequestGuard(security.tls, { logger, metrics, node: () => running.node });
  startProgress.enter('port');
  const serveRedis = (port: number, isPassword?: PasswordCheck): Promise<RedisPort> =>
    startRedis(port, budget, registry, guard, isPassword);
  const redis = flags.redisPort === undefined ? undefined : await serveRedis(flags.redisPort);
  const web = await startWeb(flags, port, security, processMetrics, budget, registry, guard);
  const address = advertisedAddress(flags, web.address);
  // Programs that pass `-p 0` read the port from the first line of the log.
  logListening(web, redis, directory.path);
  logger.info(`has a memory budget of ${showSize(flags.memory.bytes)}`);

  // A failure in the background has marked the directory, so no node may run in it.
  if (shutdown.hasBegun) return;
  startProgress.enter('replicas');
  const seedName = openSeedName(flags, address, storages.records, security);
  const transport = new WsPeerTransport(logger, address, metrics, settings, security?.tls);
  transport.onTraffic = onTraffic;
  const node = new Node(
    {
      clock: systemClock,
      random: systemRandom,
      digest: sha256Digest,
      logger,
      transport: flags.peerDelays.length === 0 ? transport : new DelayedTransport(transport, flags.peerDelays),
      dialer: createWsDialer(security?.tls),
      seedName,
      logStorage: storages.log,
      stateStorage: storages.state,
      nodeRecords: storages.records,
      disposal: fileDisposal(directory.path, storages, logger, onStorageFailure),
      purgedFiles: purgedFiles(directory.path, storages, onStorageFailure),
      rebuildStorage: storages.rebuild,
      scrub: storages.scrubber,
      memory,
      metrics,
    },
    {
      address,
      join: flags.join,
      zone: flags.zone,
      ...(flags.seeds === undefined ? {} : { seeds: flags.seeds }),
      clusterSize: flags.clusterSize,
      replication: flags.replication,
      partitions: flags.partitions,
      protocols: warnUnlessLinearizable(protocols, flags.protocol, logger),
      ...(flags.protocol === undefined ? {} : { protocol: flags.protocol }),
      ...(flags.replace === undefined ? {} : { replaces: flags.replace }),
      allowsCopies: embedding !== undefined,
      // No cluster knows a port that the system has just chosen.
      mayHaveMembers: embedding === undefined && (flags.advertise?.port ?? flags.port) !== 0,
      settings,
      release: packageVersion(),
      clients: registry,
      observer: new NodeActivity(systemClock, metrics, processMetrics, flags.memory.bytes, () => ({
        redisPort: redisPort(),
        redisAdvertise: flags.redisAdvertise,
        redisSentinelName: flags.redisSentinelName,
      })),
      warnings: () => {
        const certificateWarnings = security?.certificates.warnings ?? [];
        const warnings = [storages.warning, memory.warning, budget.warning, redis?.warning, ...certificateWarnings];
        return warnings.filter((warning) => warning !== undefined);
      },
      onClusterVersion: (version) => {
        raiseDataFormat(directory.path, version.dataFormat);
        dataFormat = Math.max(dataFormat, version.dataFormat);
        transport.restrictTo(peerProtocolsAt(version));
      },
      security: security && {
        mode: security.mode,
        initialAdminHash: security.initialAdminHash,
        onEnforced: () => {
          security.tls.forbidPlaintext();
          web.closePlaintext();
          transport.closePlaintext();
        },
      },
      onRejected: (reason) => fail({ message: reason }),
    },
  );

  running.storages = storages;
  running.transport = transport;
  running.node = node;
  running.address = address;
  redis?.attach(node, address);
  node.start();
  startProgress.enter('done');
  if (embedding === undefined) warnOfIgnoredFlags(flags, node);
  if (security !== undefined) logSecurity(security);
  shutdown.onStarted(
    { node, transport, web, redis: () => running.redis, storages, directory },
    flags.shutdownDelayMs ?? 0,
  );
  await embedding?.onStarted({
    node,
    connect: async () =>
      (await import('./callers.ts')).ownClientOf({ node, address, tls: undefined, registry, memory }),
    serveRedis: async (port, isPassword) => {
      const late = await serveRedis(port, isPassword);
      // The node's own address is a placeholder, which must not reach a Sentinel client.
      late.attach(node, late.address);
      logger.info(`serves the Redis protocol on ${formatAddress(late.address)}`);
      return late;
    },
  });
}

function redisPort(): number | undefined {
  return running.redis?.address.port;
}

function logListening(web: WebServer, redis: RedisPort | undefined, directory: string): void {
  if (embedding !== undefined) logger.info(`listens on a private socket, data in ${directory}`);
  else if (startProgress.claimAddressLine()) logger.info(listensOn(web.address, directory));
  if (redis !== undefined) logger.info(`serves the Redis protocol on ${formatAddress(redis.address)}`);
  if (redis?.warning !== undefined) logger.warn(redis.warning);
}

function fullDiskWarning(directory: string): string {
  return (
    `no disk space left in ${directory}: this node stops writing, and other nodes take over leadership where they can; ` +
    'free some space or raise the quota, and it resumes without a restart'
  );
}

function logSecurity({ tls }: NodeSecurity): void {
  if (tls.allowsPlaintext) {
    logger.warn(
      'this node is not secured yet: with --security-transition, anyone who can reach the port can read and write all data; ' +
        'once every node and client uses TLS, run "kvorum security enforce"',
    );
  } else logger.info('TLS and authentication are required');
}

/** The host names that requests may use: those on the command line, and those in the current certificate. */
function acceptedHostNames(flags: ServerFlags, security: NodeSecurity | undefined): HostNames {
  const seedNames = flags.seeds?.map(({ host }) => host) ?? [];
  const given = hostNames([flags.host, advertisedHost(flags), ...flags.allowedHosts, ...seedNames]);
  if (security === undefined) return given;
  return { has: (name) => given.has(name) || isValidFor(security.certificates.current.certificate, name) };
}

async function startRedis(
  port: number,
  budget: SocketBudget,
  registry: ClientRegistry,
  guard: RequestGuard | undefined,
  isPassword: PasswordCheck | undefined,
): Promise<RedisPort> {
  const { openRedisPort } = await import('./redis-port.ts');
  const dialingNode = () => {
    const { node, address, memory } = running;
    if (node === undefined || address === undefined) return undefined;
    return { node, address, tls: guard?.tls, registry, memory };
  };
  running.redis = await openRedisPort(
    { host: flags.host, port },
    {
      flags,
      settings,
      logger,
      metrics,
      budget,
      registry,
      guard,
      isPassword,
      refusesFlush: () => (embedding?.allowsFlush() ?? flags.redisAllowFlush) !== true,
      dialingNode,
      layout: () => dialingNode()?.node.knownLayout,
      status: () => running.node?.report(),
      tokenOf: (credential) => dialingNode()?.node.tokenOf(credential),
      directReadsOf: (credential) => running.node?.directReadsOf(credential),
      announceLargeRequest: () => running.node?.announceLargeRequest(),
      quotas: () => running.node?.quotas ?? [],
      revisionOf: (group, scope) => running.node?.revisionOf(group, scope),
      hasUnappliedWrites: (group) => running.node?.hasUnappliedWrites(group) === true,
      historyLimitsOf: (group) => running.node?.historyLimitsOf(group),
      earlierMembers: () => running.node?.earlierMembers ?? [],
    },
  );
  return running.redis;
}

async function startWeb(
  flags: ServerFlags,
  port: PortClaim,
  security: NodeSecurity | undefined,
  processMetrics: ProcessMetrics,
  budget: SocketBudget,
  registry: ClientRegistry,
  guard: RequestGuard | undefined,
): Promise<WebServer> {
  const nodeMetrics = new NodeMetrics(metrics, packageVersion(), flags.metricsDebug === true);
  // Load the HTTP API now, because an upgrade may replace the program's files before the first request arrives.
  const api = flags.httpApi === false ? undefined : await import('./node-api.ts');
  const clients = new WsClientTransport(systemClock, metrics, settings);
  const web: WebServer = await listen(port, {
    settings,
    budget,
    registry,
    identity: () => running.node && { clusterId: running.node.clusterId, node: running.node.id },
    addressOf: (id) => running.node?.addressOf(id),
    hostNames: acceptedHostNames(flags, security),
    guard,
    createApi: api && ((admit) => api.createNodeApi(apiComponents(), admit)),
    pages: pageSources(processMetrics, collectMetrics),
    onClient: (socket, stream, credential, account) => {
      if (running.node === undefined) socket.terminate();
      else clients.attach(socket, stream, running.node, credential, account);
    },
    peerProtocols: () => running.transport?.protocols ?? peerProtocolsAt(),
    checkPeer: (request) => {
      const caller = readPeerHeaders(request.headers);
      if (caller !== undefined) running.node?.onStranger(caller.address, caller.clusterId);
      if (running.transport === undefined) return 'this node is just starting';
      return running.transport.check(request);
    },
    peerHeaders: () => running.transport?.headers() ?? [],
    onPeer: (socket, request) => running.transport?.accept(socket, request),
  });
  return web;

  function collectMetrics(): void {
    processMetrics.collect();
    budget.collect();
    running.storages?.collect();
    running.transport?.collect();
    running.node?.collectMetrics();
    nodeMetrics.collect(running.node?.report(), web.clientConnections, shutdown.hasBegun);
  }

  function apiComponents(): NodeApiComponents {
    // Both fields are set, because the node is created in the same event loop turn in which the port opens.
    const node = running.node as Node;
    const address = running.address as Address;
    return { node, address, tls: security?.tls, registry, memory: running.memory, settings, logger, metrics };
  }
}

function socketBudget({ connectionsMax }: ServerFlags): SocketBudget {
  const descriptors = descriptorLimit();
  const budget = new SocketBudget(descriptors, systemClock, metrics, settings);
  if (budget.clientsMax < connectionsMax) {
    logger.warn(
      `the limit of ${descriptors} open files leaves room for ${budget.clientsMax} client connections, not ${connectionsMax}; ` +
        'raise it (ulimit -n) or lower --connections-max',
    );
  }
  return budget;
}

function pageSources(processMetrics: ProcessMetrics, collect: () => void): PageSources {
  const prefixesOf = (caller: Credential) => running.node?.tokenOf(caller)?.prefixes ?? [];
  return {
    ...nodeProbes(running, processMetrics, settings.timings, () => shutdown.hasBegun),
    status: (caller) => ({
      ...withVisibleQuotas(prefixesOf(caller), running.node?.report() ?? {}),
      pid: process.pid,
      droppedPeerFrames: running.transport?.dropped,
      redisPort: redisPort(),
    }),
    metrics: (caller) => {
      collect();
      return metricsText(metrics, (prefix) => seesQuota(prefixesOf(caller), prefix));
    },
  };
}

function warnOfIgnoredFlags(flags: ServerFlags, { formed }: Node): void {
  // A seed name needs no warning, because every node behind it keeps the flags that the cluster was formed with.
  if (formed === undefined || flags.seedName !== undefined) return;
  const namesOtherCount = flags.partitions !== undefined && flags.partitions !== formed.partitions;
  if (!flags.formationGiven && !namesOtherCount) return;
  const size = `${pluralize(formed.nodes, 'node')} and ${pluralize(formed.partitions, 'partition')}`;
  logger.warn(
    `the cluster already exists, with ${size}; --cluster-size, --replication and ` +
      '--partitions count only when a cluster is formed. "kvorum cluster" changes all three',
  );
}

/**
 * The host at which others reach this node. A wildcard address is useless to them, so the machine's name replaces it.
 */
function advertisedHost({ host, advertise }: ServerFlags): string {
  if (advertise !== undefined) return advertise.host;
  return isWildcard(host) ? hostname() : host;
}

function advertisedAddress(flags: ServerFlags, listening: Address): Address {
  return { host: advertisedHost(flags), port: flags.advertise?.port ?? listening.port };
}
