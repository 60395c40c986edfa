/**
 * The simulator's `World` without chance, for tests that script each event: a frame between nodes takes one step of
 * 10 ms, and turns and commits take no time. The disks are the fakes of @kvorum/testing, which a test can read and
 * hold back. Servers are named by their ports, and a server keeps its disk when it is killed.
 */
import type {
  Address,
  Clock,
  ClusterChange,
  Connection,
  ConnectionHandlers,
  Credential,
  Layout,
  NodeId,
  ReplyBody,
  RequestBody,
} from '@kvorum/common';
import { decodeReplies, encodeRequests, MetricsRegistry, settingsWith } from '@kvorum/common';
import {
  countingRandom,
  FakeConnection,
  ListLogger,
  MemoryLogStorage,
  MemoryNodeRecords,
  MemoryStateStorage,
} from '@kvorum/testing';
import type { NodeOptions, NodePorts } from '../../packages/server/src/core/index.ts';
import { Node } from '../../packages/server/src/core/index.ts';
import type { RebuildStorage } from '../../packages/server/src/core/storage/rebuild-storage.ts';
import type { Scrub } from '../../packages/server/src/core/storage/scrub.ts';
import { tombstoneWrite } from '../../packages/server/src/core/storage/tombstone.ts';
import { SimulatedProcess } from '../../simulations/src/world/process.ts';
import { World } from '../../simulations/src/world/world.ts';

export const at = (port: number): Address => ({ host: 'h', port });

export const NODE_CERTIFICATE: Credential = { type: 'node', mayClaim: (host) => host === 'h' };

export const DEAD_AFTER_MS = 10_000;
const PARTITIONS = 3;
const SERVERS_MAX = 8;
const STEP_MS = 10;
const WAIT_MS_MAX = 60_000;

const processAt = (port: number): number => port - 1;

export class Server {
  readonly logStorage = new MemoryLogStorage();
  readonly stateStorage = new MemoryStateStorage();
  readonly nodeRecords = new MemoryNodeRecords();
  readonly logger = new ListLogger();
  readonly metrics = new MetricsRegistry();
  /** Undefined while the server is down. */
  running: Node | undefined;
  /** The clock of the node that was started last. */
  clock: Clock | undefined;
  /** The options of its last start, beyond the defaults. */
  options: Partial<NodeOptions> = {};
  /** Whether it was last started with certificates. Two such servers use TLS. */
  hasTls = false;
  /** The calls of its disposal port. */
  readonly disposed: string[] = [];
  canSetAside = true;
  /** Its scrub port from the next start on. */
  scrub: Scrub | undefined;
  /** Its memory budget from the next start on. */
  memory: { isFull: boolean; leaseBytesMax: number } | undefined;
  /** Whether dials get no answer at all while the server is down. */
  isBlackHole = false;

  /** Each group reports 100 bytes of live data, which fit only if a test says so. */
  readonly rebuildStorage = {
    capacityBytes: 0,
    estimateSizes: (done) => done(new Map(this.node.layout?.groups.map(({ id }) => [id, 100]))),
    abandonWrites: () => undefined,
    discardSetAside: () => undefined,
    erase: (records, done) => {
      const groups = Array.from({ length: PARTITIONS + 1 }, (_, group) => group);
      this.disposed.push('erase');
      this.isFull = false;
      for (const group of groups) this.stateStorage.install(group).finish(() => undefined);
      this.logStorage.commit(groups.map(tombstoneWrite), () => {
        this.stateStorage.commit([], () => this.nodeRecords.write(records, done));
      });
    },
  } satisfies RebuildStorage;

  get node(): Node {
    if (this.running === undefined) throw new Error('the server is down');
    return this.running;
  }

  get log(): string {
    return this.logger.lines.join('\n');
  }

  get commits() {
    return [this.logStorage.commits, this.stateStorage.commits, this.nodeRecords.commits];
  }

  /** Only what the storage reports: its writes go on. */
  set isFull(isFull: boolean) {
    Object.assign(this.logStorage, { isFull });
  }
}

export class MemoryCluster {
  /** The true time, and the clock of the test's clients. */
  readonly clock: Clock;
  /** How long a turn of a node takes. */
  turnMs = 0;
  /** Replaces each frame between two nodes. */
  tamper: ((from: NodeId, to: NodeId, frame: Uint8Array) => Uint8Array) | undefined;
  readonly #world = new World({
    seed: 1,
    nodes: SERVERS_MAX,
    partitions: PARTITIONS,
    replication: 3,
    keepsOrder: true,
    turnUs: () => this.turnMs * 1000,
    createNode: (ports, _options, process) => this.#createNode(process + 1, ports),
  });
  readonly #servers = new Map<number, Server>();
  readonly #defaults: Partial<NodeOptions>;
  #starts = 0;

  constructor(defaults: Partial<NodeOptions> = {}) {
    this.#defaults = defaults;
    const { schedule, processes } = this.#world;
    this.clock = new SimulatedProcess(schedule).fence().clock(undefined, () => 0);
    this.setDelay(STEP_MS);
    for (const process of processes) this.#world.move(process, at(process + 1));
    this.#world.watch({ onDown: (process) => this.#onDown(this.server(process + 1)) });
  }

  /** Forms a cluster of the servers 1 to `size`, whose ids are their ports. */
  static form(size: number, defaults: Partial<NodeOptions> = {}, zones: readonly string[] = []): MemoryCluster {
    const cluster = new MemoryCluster({ clusterSize: size, replication: Math.min(size, 3), ...defaults });
    const ports = Array.from({ length: size }, (_, place) => place + 1);
    for (const port of ports) cluster.start(port, { zone: zones[port - 1] });
    cluster.until(() => ports.every((port) => cluster.server(port).node.healthy));
    return cluster;
  }

  server(port: number): Server {
    const server = this.#servers.get(port) ?? new Server();
    this.#servers.set(port, server);
    return server;
  }

  /** The latest layout that a running server has. */
  get layout(): Layout {
    const layouts = [...this.#servers.values()].flatMap(({ running }) => running?.layout ?? []);
    return layouts.reduce((a, b) => (b.epoch > a.epoch ? b : a));
  }

  get ids(): number[] {
    return this.layout.nodes.map(({ id }) => id);
  }

  start(port: number, options: Partial<NodeOptions> = {}): Server {
    const server = this.server(port);
    server.options = { ...this.#defaults, ...options };
    server.hasTls = server.options.security !== undefined;
    this.#world.start(processAt(port));
    this.run(0);
    return server;
  }

  startSpare(port: number, options: Partial<NodeOptions> = {}): Server {
    const server = this.start(port, options);
    this.until(() => server.node.state === 'spare');
    return server;
  }

  kill(...ports: readonly number[]): void {
    for (const port of ports) this.#world.kill(processAt(port));
  }

  /** Pauses all servers for this long, as SIGSTOP does. */
  pause(ms: number): void {
    for (const process of this.#world.up) this.#world.pause(process);
    this.#resumeAfter(ms);
  }

  /** Suspends all machines for this long. Only their wall clocks count that time. */
  suspend(ms: number): void {
    for (const process of this.#world.up) this.#world.suspend(process);
    this.#resumeAfter(ms);
  }

  moveWallClock(port: number, byMs: number): void {
    this.#world.moveWallClock(processAt(port), byMs);
  }

  /** Sets the time that a frame between two nodes takes. */
  setDelay(ms: number): void {
    this.#world.network.faults.delayUs = [ms * 1000, ms * 1000];
  }

  /** Cuts or restores the peer links of a member. */
  isolate(node: number, isIsolated = true): void {
    for (const peer of this.ids.filter((id) => id !== node)) this.cut(node, peer, isIsolated);
  }

  cut(node: number, peer: number, isCut = true): void {
    const { network } = this.#world;
    const [one, other] = [node, peer].map((id) => this.#world.processOf(id) ?? processAt(id));
    if (isCut) {
      network.cut(one, other);
    } else {
      network.repair(one, other);
      network.repair(other, one);
    }
  }

  /** Sends a frame from the server at `port`, past `tamper`. */
  inject(port: number, to: NodeId, frame: Uint8Array): void {
    this.#world.sendAs(processAt(port), to, frame);
  }

  /** Gives a killed server an empty disk. */
  erase(port: number): void {
    this.#servers.delete(port);
  }

  /** Advances simulated time. A duration of 0 only completes the nodes' current event-loop turns. */
  run(ms: number): void {
    this.#world.runFor(ms);
  }

  until(isDone: () => boolean): void {
    if (this.#world.runUntil(isDone, WAIT_MS_MAX, STEP_MS)) return;
    throw new Error(`never true: ${isDone.toString()}\n${JSON.stringify(this.layout)}`);
  }

  /**
   * Sends the request at once, and returns the function that waits for its reply. A server with certificates sees a
   * node's.
   */
  send(port: number, body: RequestBody): () => ReplyBody | undefined {
    const { node, hasTls } = this.server(port);
    const connection = Object.assign(new FakeConnection(), { isEncrypted: hasTls, credential: NODE_CERTIFICATE });
    node.onClientFrame(node.openClient(connection), encodeRequests([{ id: 1, body }]));
    return () => {
      this.until(() => connection.sent.length > 0);
      return connection.sent.flatMap(decodeReplies)[0]?.body;
    };
  }

  ask(port: number, body: RequestBody): ReplyBody | undefined {
    return this.send(port, body)();
  }

  request(port: number, change: ClusterChange, dryRun = false): ReplyBody | undefined {
    return this.ask(port, { type: 'change', change, dryRun });
  }

  /** Requests the change, and waits until it is complete. */
  change(port: number, change: ClusterChange): void {
    const reply = this.request(port, change);
    if (reply?.type !== 'layout') throw new Error(`the change was refused: ${JSON.stringify(reply)}`);
    this.settle();
  }

  /** Splits the partitions until there are `count`, and waits until they all serve. */
  split(count: number): void {
    const [port] = [...this.#servers].find(([, { running }]) => running?.state === 'member') ?? [0];
    this.change(port, { type: 'partitions', count });
  }

  /** Waits until no change is in progress, and the running members know that. */
  settle(): void {
    this.until(() => {
      const { goal, groups, epoch, nodes } = this.layout;
      const isKnown = nodes.every(({ address }) => {
        const { running } = this.server(address.port);
        return running === undefined || running.layout?.epoch === epoch;
      });
      return isKnown && goal === undefined && groups.every(({ move }) => move === undefined);
    });
  }

  #resumeAfter(ms: number): void {
    this.run(ms);
    for (const process of this.#world.up) this.#world.resume(process);
    this.run(0);
  }

  #createNode(port: number, { clock, digest, transport }: NodePorts): Node {
    const server = this.server(port);
    const { logStorage, stateStorage, nodeRecords, logger, metrics, memory, rebuildStorage, scrub } = server;
    for (const commits of server.commits) commits.later = (finish) => clock.defer(finish);
    this.#starts += 1;
    server.clock = clock;
    server.running = new Node(
      {
        clock,
        digest,
        random: countingRandom(1000 * this.#starts),
        logStorage,
        stateStorage,
        nodeRecords,
        logger,
        metrics,
        memory,
        rebuildStorage,
        scrub,
        disposal: {
          setAside: () => server.canSetAside && server.disposed.push('set aside') > 0,
          purge: () => void server.disposed.push('purge'),
        },
        transport: {
          setPeers: (...peers) => transport.setPeers(...peers),
          send: (to, frame) => transport.send(to, this.tamper?.(server.node.id, to, frame) ?? frame),
          isSecure: (peer) =>
            server.hasTls && [...this.#servers.values()].some(({ running, hasTls }) => running?.id === peer && hasTls),
        },
        dialer: { dial: (address, handlers) => this.#dial(server, clock, address, handlers) },
      },
      {
        address: at(port),
        join: port === 1 ? undefined : at(1),
        clusterSize: 3,
        replication: 3,
        partitions: PARTITIONS,
        settings: settingsWith({ timings: { deadAfterMs: DEAD_AFTER_MS } }),
        onRejected: (reason) => {
          throw new Error(`server ${port} was rejected: ${reason}`);
        },
        ...server.options,
      },
    );
    return server.running;
  }

  #onDown(server: Server): void {
    server.running = undefined;
    for (const commits of server.commits) commits.lose();
  }

  #dial(from: Server, clock: Clock, { port }: Address, handlers: ConnectionHandlers): Connection {
    const server = this.server(port);
    const node = server.running;
    const end = (send: Connection['send']): Connection => ({
      remote: 'h',
      isEncrypted: from.hasTls && server.hasTls,
      credential: NODE_CERTIFICATE,
      send,
      backlogBytes: () => 0,
      close: () => undefined,
    });
    const link = node?.openClient(end((frame) => clock.defer(() => handlers.onFrame(frame))));
    if (link !== undefined) clock.defer(() => handlers.onOpen());
    else if (!server.isBlackHole) clock.defer(() => handlers.onClose('connection refused'));
    return end((frame) => {
      if (link !== undefined && server.running === node) node?.onClientFrame(link, frame);
    });
  }
}
