/**
 * Three server processes on this machine, and those added later, with their data below one directory: folder n1 holds
 * node n1, and so on.
 *
 * State: the servers, which are restarted when they die while the cluster serves, unless they are held down.
 * Invariants: node ids are given out in the order of checking in, so a server is started only when the one before it
 * has checked in; no server starts after `stop`.
 */
import { addAbortListener } from 'node:events';
import { chmodSync, existsSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { Client } from '@kvorum/client';
import { connect, EventStream } from '@kvorum/client';
import { makeDirectory, runningOwner } from '@kvorum/server';
import { describeOwner } from './describe-owner.ts';
import { ADDED_FOLDERS, mayNeedMigration, NODE_FOLDERS } from './folders.ts';
import { HOST, PortChooser } from './ports.ts';
import type { ServerProcessOptions } from './server-process.ts';
import { ServerProcess } from './server-process.ts';

/** Three servers would default to one partition, which shows neither the ring nor two-phase commit. */
const PARTITIONS = 12;
const NODES = NODE_FOLDERS.length;
export const NODES_MAX = NODES + ADDED_FOLDERS.length;
/** Where clients look first; other ports are used where these are taken. */
export const FIRST_PORT = 45678;
/**
 * The timeout for each step of the start. A step takes a second on an idle machine, and ten times as long on a busy
 * one.
 */
const STEP_TIMEOUT_MS = 60_000;
const MIGRATION_CALL_TIMEOUT_MS = 60_000;
const LOOK_MS = 25;
const RESTART_PAUSE_MS = 250;
/** A server that ends this often within the time is not started again. */
const RESTARTS_MAX = 5;
const RESTARTS_WITHIN_MS = 60_000;
const OWNER_ONLY = 0o700;

export interface LocalClusterOptions {
  /** The servers listen there and on the two ports above it, or elsewhere if one is taken. 0: the system chooses. */
  readonly firstPort?: number;
  /**
   * The first server also serves the Redis protocol on this port, and the others on free ones. 0: the system chooses.
   *
   * @internal
   */
  readonly redisPort?: number | undefined;
  /** Whether the servers get `--redis-allow-flush`. @internal */
  readonly redisAllowFlush?: boolean | undefined;
  /** The script that the servers run instead of that of `@kvorum/server`. @internal */
  readonly program?: string | undefined;
  /** Receives messages for the user about data of an earlier release in the directory. */
  readonly onNotice?: (message: string) => void;
  /**
   * Interrupts `start` and `ready`, and ends the restarts. The caller must still `stop` a cluster that it got.
   *
   * @internal
   */
  readonly signal?: AbortSignal | undefined;
}

export class LocalCluster {
  /** What people should know: which server died, whether it is started again. */
  readonly news = new EventStream<string>();
  readonly #directory: string;
  readonly #firstPort: number;
  /** The Redis port of the first server. */
  readonly #redisPort: number | undefined;
  readonly #ports: PortChooser;
  /** The options that all servers share. */
  readonly #common: Pick<ServerProcessOptions, 'host' | 'program' | 'redisAllowFlush'>;
  readonly #signal: AbortSignal | undefined;
  readonly #servers: ServerProcess[] = [];
  /** Servers that were ended on purpose, and are not restarted. */
  readonly #heldDown = new Set<ServerProcess>();
  /** When each server was started again lately. */
  readonly #restarts = new Map<ServerProcess, number[]>();
  readonly #stopping = new AbortController();

  private constructor(
    directory: string,
    firstPort: number,
    ports: PortChooser,
    { redisPort, redisAllowFlush, program, signal }: LocalClusterOptions,
  ) {
    this.#directory = directory;
    this.#firstPort = firstPort;
    this.#redisPort = redisPort;
    this.#ports = ports;
    this.#common = { host: HOST, program, redisAllowFlush };
    this.#signal = signal;
  }

  get servers(): readonly ServerProcess[] {
    return this.#servers;
  }

  /** "host:port" of each server. */
  get addresses(): string[] {
    return this.#servers.map((server) => server.address);
  }

  /** @internal */
  get redisUrl(): string | undefined {
    return this.#redisPort === undefined ? undefined : `redis://${HOST}:${this.#redisPort}`;
  }

  /** "host:port" of each server's Redis port; empty without `redisPort`. @internal */
  get redisAddresses(): string[] {
    return this.#servers.flatMap((server) => server.redisAddress ?? []);
  }

  /**
   * Migrates data of an earlier release and starts the first servers; `ready` starts the others and tells when all of
   * them serve.
   */
  static async start(directory: string, options: LocalClusterOptions = {}): Promise<LocalCluster> {
    makePrivate(directory);
    if (mayNeedMigration(directory)) {
      const { migrateOldFolders } = await import('./migration.ts');
      await migrateOldFolders(directory, {
        withCluster: (folder, use) => LocalCluster.#withCluster(folder, use, options.signal),
        notify: (message) => options.onNotice?.(message),
      });
    }
    return LocalCluster.#launch(directory, options.firstPort ?? FIRST_PORT, options);
  }

  static async #withCluster<T>(
    directory: string,
    use: (client: Client) => Promise<T>,
    signal: AbortSignal | undefined,
  ): Promise<T> {
    const cluster = await LocalCluster.#launch(directory, 0, { signal });
    try {
      await cluster.ready();
      const client = await connect({ servers: cluster.addresses, tls: false, timeoutMs: MIGRATION_CALL_TIMEOUT_MS });
      const cancelling = signal && addAbortListener(signal, () => void client.close({ timeoutMs: 0 }));
      return await use(client).finally(() => {
        cancelling?.[Symbol.dispose]();
        return client.close();
      });
    } finally {
      await cluster.stop();
    }
  }

  static async #launch(directory: string, firstPort: number, options: LocalClusterOptions): Promise<LocalCluster> {
    options.signal?.throwIfAborted();
    // A server that restarts must keep its ports, so none is left for the server to choose.
    const chooser = new PortChooser();
    const redisPort = options.redisPort === undefined ? undefined : await chooser.exactly(options.redisPort);
    const cluster = new LocalCluster(directory, firstPort, chooser, { ...options, redisPort });
    const added = ADDED_FOLDERS.filter((name) => existsSync(path.join(directory, name)));
    const ports = await chooser.preferably(firstPort, NODES);
    for (const name of added) ports.push(await cluster.#portOfAdded(name));
    const seeds = ports.map((port) => `${HOST}:${port}`);
    for (const [index, name] of [...NODE_FOLDERS, ...added].entries()) {
      // Every port may have changed, and only the metadata group can record that. In a grown cluster n1 may be no
      // member of that group, so each server needs all addresses.
      const contacts = added.length > 0 ? { join: undefined, seeds } : { join: index === 0 ? undefined : seeds[0] };
      const ownRedisPort = index === 0 ? redisPort : await cluster.#freeRedisPort();
      const partitions = index === 0 ? PARTITIONS : undefined;
      cluster.#create({ name, port: ports[index] ?? 0, redisPort: ownRedisPort, partitions, ...contacts });
    }
    try {
      // The first one has its number without checking in.
      for (const server of cluster.servers.slice(0, 2)) server.start();
    } catch (error) {
      await cluster.stop();
      throw error;
    }
    return cluster;
  }

  /**
   * Resolves once every member sees leaders for all its groups. Rejects with what a server said when it ended instead.
   */
  async ready(): Promise<void> {
    for (const [index, server] of this.#servers.entries()) {
      if (index >= 2) {
        await this.#until(() => this.#hasCheckedIn(index));
        server.start();
      }
    }
    for (const [index, server] of this.#servers.entries()) {
      // The previous run may have ended before an added server became a member.
      const isOutside = (): Promise<boolean> => (index < NODES ? server.isRemoved() : server.isSpare());
      await this.#until(async () => (await server.isHealthy()) || isOutside());
    }
    for (const server of this.#servers) {
      server.onExit = () => this.#onDied(server);
      if (!server.running) this.#onDied(server);
    }
  }

  /** Shuts the servers down and waits until they have ended. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    await Promise.all(this.#servers.map((server) => server.stop()));
    this.news.close();
  }

  /** Kills a server, which stays down until `restart`. @internal */
  async kill(server: ServerProcess): Promise<void> {
    this.#heldDown.add(server);
    await server.kill();
  }

  /** Shuts a server down if it runs, and starts it. @internal */
  async restart(server: ServerProcess): Promise<void> {
    this.#heldDown.add(server);
    await server.stop();
    this.#stopping.signal.throwIfAborted();
    server.start();
    this.#heldDown.delete(server);
    this.#restarts.delete(server);
  }

  /** Starts one more server, which becomes a spare of the cluster of `member`. Calls must not overlap. @internal */
  async addServer(member: ServerProcess): Promise<ServerProcess> {
    const name = ADDED_FOLDERS.find((folder) => !this.#servers.some((server) => server.name === folder));
    if (name === undefined) throw new Error(`a local cluster has at most ${NODES_MAX} nodes`);
    const port = await this.#portOfAdded(name);
    const redisPort = await this.#freeRedisPort();
    this.#stopping.signal.throwIfAborted();
    const server = this.#create({ name, port, redisPort, join: member.address });
    server.onExit = () => this.#onDied(server);
    server.start();
    if (server.redisAddress !== undefined) this.news.push(`${name} serves Redis at ${server.redisAddress}`);
    return server;
  }

  #create(options: Omit<ServerProcessOptions, 'host' | 'dataDir' | 'program'>): ServerProcess {
    const dataDir = path.join(this.#directory, options.name);
    makePrivate(dataDir);
    const server = new ServerProcess({ ...options, ...this.#common, dataDir });
    this.#servers.push(server);
    return server;
  }

  /** The port that continues the usual ones if it is free, else whichever the system gives. */
  async #portOfAdded(name: string): Promise<number> {
    const usual = this.#firstPort === 0 ? 0 : this.#firstPort + NODES + ADDED_FOLDERS.indexOf(name);
    const [port = 0] = await this.#ports.preferably(usual, 1);
    return port;
  }

  /** Undefined if the cluster does not serve Redis. */
  async #freeRedisPort(): Promise<number | undefined> {
    return this.#redisPort === undefined ? undefined : this.#ports.any();
  }

  /** Whether that many nodes are known to the first server, or the cluster was formed earlier. */
  async #hasCheckedIn(count: number): Promise<boolean> {
    const status = await this.#servers[0]?.status();
    return status !== undefined && (status.state !== 'forming' || (status.present ?? 0) >= count);
  }

  async #until(done: () => Promise<boolean>): Promise<void> {
    const deadline = performance.now() + STEP_TIMEOUT_MS;
    while (!(await done())) {
      this.#signal?.throwIfAborted();
      const ended = this.#servers.find((server) => server.ended);
      if (ended !== undefined) throw new Error(explainEnd(ended));
      if (performance.now() > deadline) {
        const logs = this.#servers.map(({ logFile, lastWords }) => `\n  ${logFile}: ${lastWords || 'no output'}`);
        throw new Error(`the servers are not ready after ${STEP_TIMEOUT_MS / 1000} s; their logs say:${logs.join('')}`);
      }
      await delay(LOOK_MS);
    }
  }

  #onDied(server: ServerProcess): void {
    if (this.#stopping.signal.aborted || this.#signal?.aborted || this.#heldDown.has(server)) return;
    const now = performance.now();
    const lately = (this.#restarts.get(server) ?? []).filter((at) => now - at < RESTARTS_WITHIN_MS);
    const died = `${server.name} at ${server.address} ${server.howItEnded}`;
    if (lately.length >= RESTARTS_MAX) {
      this.news.push(
        `${died}; it was restarted ${RESTARTS_MAX} times within a minute and will not be restarted again, see ${server.logFile}`,
      );
      return;
    }
    this.#restarts.set(server, [...lately, now]);
    this.news.push(`${died}; restarting it`);
    delay(RESTART_PAUSE_MS, undefined, { signal: this.#stopping.signal })
      .then(() => {
        if (!server.running && !this.#heldDown.has(server)) server.start();
      })
      .catch((error: Error) => {
        if (this.#stopping.signal.aborted) return;
        this.news.push(`${server.name} at ${server.address} cannot be restarted: ${error.message}`);
      });
  }
}

/** Why a server did not start, without blame for anybody who is not known to be in the way. */
function explainEnd(server: ServerProcess): string {
  const owner = runningOwner(server.dataDir);
  // The user of a local cluster has no such flag.
  const howItEnded = server.howItEnded.replace('choose another --data-dir', 'start it in another directory');
  if (owner === undefined) return `${server.name} at ${server.address} ${howItEnded}`;
  return `the data of ${server.name} in ${server.dataDir} is in use by process ${owner}${describeOwner(owner)}`;
}

/** Only its owner may look into it, also if an earlier version has made it. */
function makePrivate(directory: string): void {
  makeDirectory(directory);
  chmodSync(directory, OWNER_ONLY);
}
