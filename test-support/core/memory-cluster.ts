/**
 * Whole nodes on in-memory ports and one manual clock. Servers are named by their ports, and a server keeps its disk
 * when it is killed.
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
  PeerTransport,
  ReplyBody,
  RequestBody,
} from '@kvorum/common';
import { decodeReplies, encodeRequests, MetricsRegistry, settingsWith } from '@kvorum/common';
import {
  countingRandom,
  FakeConnection,
  ListLogger,
  ManualClock,
  MemoryLogStorage,
  MemoryNetwork,
  MemoryNodeRecords,
  MemoryStateStorage,
  murmurDigest,
} from '@kvorum/testing';
import type { NodeOptions } from '../../packages/server/src/core/index.ts';
import { Node } from '../../packages/server/src/core/index.ts';
import type { RebuildStorage } from '../../packages/server/src/core/storage/rebuild-storage.ts';
import type { Scrub } from '../../packages/server/src/core/storage/scrub.ts';
import { tombstoneWrite } from '../../packages/server/src/core/storage/tombstone.ts';

export const at = (port: number): Address => ({ host: 'h', port });

export const NODE_CERTIFICATE: Credential = { type: 'node', mayClaim: (host) => host === 'h' };

export const DEAD_AFTER_MS = 10_000;
const PARTITIONS = 3;
const STEP_MS = 10;
const WAIT_MS_MAX = 60_000;

export class Server {
  readonly logStorage = new MemoryLogStorage();
  readonly stateStorage = new MemoryStateStorage();
  readonly nodeRecords = new MemoryNodeRecords();
  readonly logger = new ListLogger();
  readonly metrics = new MetricsRegistry();
  /** Undefined while the server is down. */
  running: Node | undefined;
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
  /** How far its wall clock is ahead of the cluster's. */
  wallAheadMs = 0;
  /** The time for which its machine was suspended. Only its wall clock has counted that. */
  suspendedMs = 0;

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
  readonly clock = new ManualClock();
  readonly #network = new MemoryNetwork();
  readonly #servers = new Map<number, Server>();
  readonly #defaults: Partial<NodeOptions>;
  readonly #transports = new Map<number, PeerTransport>();
  #starts = 0;
  /** Replaces each frame between two nodes. */
  tamper: ((from: NodeId, to: NodeId, frame: Uint8Array) => Uint8Array) | undefined;

  constructor(defaults: Partial<NodeOptions> = {}) {
    this.#defaults = defaults;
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
    const { logStorage, stateStorage, nodeRecords, logger, metrics } = server;
    const whileUp = (callback: () => void) => (): void => {
      if (server.running === node) callback();
    };
    const clock: Clock = {
      monotonicMs: () => this.clock.monotonicMs(),
      wallMs: () => this.clock.wallMs() + server.wallAheadMs + server.suspendedMs,
      suspendedMs: () => server.suspendedMs,
      setTimer: (delayMs, callback) => this.clock.setTimer(delayMs, whileUp(callback)),
      defer: (callback) => this.clock.defer(whileUp(callback)),
    };
    for (const commits of server.commits) commits.later = (finish) => clock.defer(finish);
    this.#starts += 1;
    server.hasTls = { ...this.#defaults, ...options }.security !== undefined;
    const isSecure = (peer: number): boolean =>
      server.hasTls && [...this.#servers.values()].some(({ running, hasTls }) => running?.id === peer && hasTls);
    const transport = this.#network.transport();
    this.#transports.set(port, transport);
    const send: typeof transport.send = (to, frame) => transport.send(to, this.tamper?.(node.id, to, frame) ?? frame);
    const node: Node = new Node(
      {
        logStorage,
        stateStorage,
        nodeRecords,
        logger,
        metrics,
        clock,
        random: countingRandom(1000 * this.#starts),
        digest: murmurDigest,
        disposal: {
          setAside: () => server.canSetAside && server.disposed.push('set aside') > 0,
          purge: () => void server.disposed.push('purge'),
        },
        memory: server.memory,
        rebuildStorage: server.rebuildStorage,
        scrub: server.scrub,
        transport: { ...transport, send, isSecure },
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
        ...this.#defaults,
        ...options,
      },
    );
    server.running = node;
    node.start();
    this.clock.settle();
    return server;
  }

  startSpare(port: number, options: Partial<NodeOptions> = {}): Server {
    const server = this.start(port, options);
    this.until(() => server.node.state === 'spare');
    return server;
  }

  kill(...ports: readonly number[]): void {
    for (const server of ports.map((port) => this.server(port))) {
      this.#network.remove(server.node.id);
      server.running = undefined;
      for (const commits of server.commits) commits.lose();
    }
  }

  /** Cuts or restores the peer links of a member. */
  isolate(node: number, isIsolated = true): void {
    for (const peer of this.ids.filter((id) => id !== node)) this.cut(node, peer, isIsolated);
  }

  cut(node: number, peer: number, isCut = true): void {
    this.#network.link(node, peer).silent = isCut;
    this.#network.link(peer, node).silent = isCut;
  }

  /** Sends a frame from the server at `port`, past `tamper`. */
  inject(port: number, to: NodeId, frame: Uint8Array): void {
    this.#transports.get(port)?.send(to, frame);
  }

  /** Gives a killed server an empty disk. */
  erase(port: number): void {
    this.#servers.delete(port);
  }

  run(ms: number): void {
    for (let passedMs = 0; passedMs < ms; passedMs += STEP_MS) {
      this.#network.deliver();
      this.clock.advance(STEP_MS);
    }
  }

  until(isDone: () => boolean): void {
    for (let passedMs = 0; !isDone(); passedMs += STEP_MS) {
      if (passedMs > WAIT_MS_MAX) throw new Error(`never true: ${isDone.toString()}\n${JSON.stringify(this.layout)}`);
      this.run(STEP_MS);
    }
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
