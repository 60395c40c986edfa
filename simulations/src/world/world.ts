/**
 * A simulated cluster: the production node and client on virtual time, network and disks. A seed decides everything.
 *
 * Invariant: every callback that a process gave to the world is fenced by that process's incarnation, so nothing
 * outlives a crash.
 */
import type { Address, Clock, Dialer, Logger, NodeId, NodeIdentity, PeerTransport, Settings } from '@kvorum/common';
import { defaultSettings, formatAddress, mapKeyToBytes, MetricsRegistry, murmur3, nodeName } from '@kvorum/common';
import type { ClientLink, NodeOptions, NodePorts, ProtocolTable } from '@kvorum/server/core';
import { CorruptRecord, Node, protocols } from '@kvorum/server/core';
import type { SimulatedClient } from './clients.ts';
import { SimulatedClients } from './clients.ts';
import { COMMIT_US, Disk } from './disk.ts';
import type { ProcessId } from './network.ts';
import { Network } from './network.ts';
import { SimulatedPeerTransport } from './peer-transport.ts';
import type { Fence } from './process.ts';
import { SHORTEST_TURN_US, SimulatedProcess } from './process.ts';
import { FIRST_OUTSIDER, isClient, isOutsider, processName } from './process-name.ts';
import type { Branch, RandomStream } from './random-stream.ts';
import { RandomSource } from './random-stream.ts';
import { Schedule } from './schedule.ts';
import { Trace } from './trace.ts';

export interface WorldOptions {
  readonly seed: number;
  /** The number of nodes that form the cluster, which are called its founders. */
  readonly nodes: number;
  /** Further processes, numbered after the founders. They wait as spares once the cluster has formed. */
  readonly spares?: number | undefined;
  /** The number of zones, which are assigned to the processes in turn. Default: no zone labels. */
  readonly zones?: number | undefined;
  /** The host of each process. Default: each process has a host of its own. */
  readonly hosts?: readonly string[] | undefined;
  /** The number of partitions at bootstrap. */
  readonly partitions: number;
  /** Whether the nodes start without `--partitions`. `partitions` must then be the number that they choose. */
  readonly hasDefaultShape?: boolean | undefined;
  readonly replication: number;
  /**
   * The number of nodes that `--seeds` names. All nodes then start with that flag. By default, the other nodes join the
   * first one with `-s`.
   */
  readonly seeds?: number;
  /** The settings of every node. Default: those of production. */
  readonly settings?: Settings;
  /**
   * The longest turn of an event loop, in microseconds. A turn handles all input that arrives during it as one batch.
   * By default the seed picks one of {@link LONGEST_TURNS_US}.
   */
  readonly turnUsMax?: number | undefined;
  /** Gives the duration of a node's next turn, in microseconds. It overrides `turnUsMax` for nodes. */
  readonly turnUs?: (process: ProcessId) => number;
  /** How long a commit takes, microseconds. Default: {@link COMMIT_US}. */
  readonly commitUs?: readonly [min: number, max: number];
  /**
   * The partitions' replication protocol, and the protocols that nodes support. Both default to those of production.
   */
  readonly protocol?: string;
  readonly protocols?: ProtocolTable;
  /** The hash of the token `admin`. Nodes then serve it as well as anonymous clients. Default: no security. */
  readonly adminHash?: string | undefined;
  /** Whether simultaneous events run in the order in which they were scheduled. By default the seed shuffles them. */
  readonly keepsOrder?: boolean;
  /** Creates each node, for a test that replaces some of the ports and options that the world has chosen. */
  readonly createNode?: (ports: NodePorts, options: NodeOptions, process: ProcessId) => Node;
}

/**
 * The choices for `turnUsMax`. The shortest turns rarely have two inputs; the longest model a process that is short of
 * CPU.
 */
const LONGEST_TURNS_US = [SHORTEST_TURN_US, SHORTEST_TURN_US, 50, 500, 2000, 5000];

const PORT = 45678;
/** A node that was started checks in within this time. */
const CHECK_IN_MS_MAX = 100;

/** A machine that a node runs on. */
class Machine extends SimulatedProcess {
  readonly process: ProcessId;
  address: Address;
  disk: Disk;
  /** The address that the node asks to join. Undefined for the first node, and when nodes start with seeds. */
  join: Address | undefined;
  node: Node | undefined;
  /** The transport of the current incarnation. */
  transport: SimulatedPeerTransport | undefined;
  /** The id that the machine's node last had in the cluster. */
  namedId: NodeId | undefined;
  /** The reason why the node cannot start, if there is one. */
  broken: string | undefined;
  /** Whether the disk was replaced, so that the machine now runs a different node. */
  wiped = false;
  /** Whether the machine stays off until `bringBack` is called. */
  retired = false;
  /** The node that this machine asks to replace when it starts without data. */
  replaces: NodeId | undefined;
  moves = 0;
  crashes = 0;
  /** Whether the node was a member when it last ran on the current disk. */
  wasMember = false;
  /** The node's metrics since its last start. */
  metrics = new MetricsRegistry();

  constructor(schedule: Schedule, process: ProcessId, address: Address, disk: Disk, join: Address | undefined) {
    super(schedule);
    this.process = process;
    this.address = address;
    this.disk = disk;
    this.join = join;
  }

  get isMember(): boolean {
    return this.wasMember || this.node?.formed !== undefined;
  }
}

function addressOf({ hosts = [] }: WorldOptions, process: ProcessId, moves = 0): Address {
  const host = hosts[process];
  if (host === undefined) return { host: processName(process), port: PORT + moves };
  return { host, port: PORT + process + moves * hosts.length };
}

/** Thrown at a crash point to cut the power, so that the process runs no further code. */
export class PowerOff extends Error {}

/** Called at every crash point. It may throw {@link PowerOff}. */
export type PointWatcher = (process: ProcessId, what: string, frame?: Uint8Array) => void;

/** Optional callbacks for the events of nodes. */
export interface WorldWatcher {
  /** A node ended a turn of its event loop. */
  onTurn?(process: ProcessId): void;
  onUp?(process: ProcessId): void;
  onDown?(process: ProcessId): void;
  onNote?(line: string): void;
}

export class World {
  readonly options: WorldOptions;
  readonly schedule: Schedule;
  readonly random: RandomSource;
  readonly trace = new Trace();
  readonly network: Network;
  readonly clients: SimulatedClients;
  readonly #machines: Machine[] = [];
  readonly #outsiders: Machine[] = [];
  readonly #nodeRandom: RandomStream;
  readonly #ends: RandomStream;
  readonly #turnUs: () => number;
  #watchers: readonly WorldWatcher[] = [];
  onPoint: PointWatcher | undefined;
  readonly #settings: Settings;
  #partitions: number;

  constructor(options: WorldOptions) {
    const { seed } = options;
    this.options = options;
    this.#partitions = options.partitions;
    this.#settings = options.settings ?? defaultSettings;
    this.schedule = new Schedule(options.keepsOrder === true ? undefined : seed);
    this.random = new RandomSource(seed);
    this.network = new Network(this.schedule, this.random.stream('network'), this.trace);
    this.#nodeRandom = this.random.stream('nodes');
    this.#ends = this.random.stream('ends');
    const turns = this.random.stream('turns');
    const bySeed = turns.pick(LONGEST_TURNS_US);
    const turnUsMax = options.turnUsMax ?? bySeed;
    this.#turnUs = turnUsMax <= SHORTEST_TURN_US ? () => SHORTEST_TURN_US : () => turns.int(0, turnUsMax);
    this.clients = new SimulatedClients({
      schedule: this.schedule,
      random: this.random,
      network: this.network,
      turnUs: this.#turnUs,
      addresses: () => this.#machines.filter((machine) => this.#isKnown(machine)).map(({ address }) => address),
      dialer: (process, fence, onPoint) => this.#dialer(process, fence, onPoint),
      note: (line) => this.note(line),
    });
    for (let process = 0; process < options.nodes + (options.spares ?? 0); process += 1) {
      const join = process === 0 || options.seeds !== undefined ? undefined : addressOf(options, 0);
      const machine = new Machine(this.schedule, process, addressOf(options, process), this.#newDisk(process, 0), join);
      machine.onThrow = (error) => this.#onThrow(machine, error);
      this.#machines.push(machine);
    }
  }

  get nowMs(): number {
    return this.schedule.nowUs / 1000;
  }

  /** The highest number of partitions in any layout that a node has served. */
  get partitions(): number {
    return this.#partitions;
  }

  /** Processes whose node is up. */
  get up(): readonly ProcessId[] {
    return this.#machines.filter((machine) => machine.node !== undefined).map((machine) => machine.process);
  }

  get processes(): readonly ProcessId[] {
    return this.#machines.map((machine) => machine.process);
  }

  /** Servers that are not part of the cluster under test. Watchers are not told of them. */
  get outsiders(): readonly ProcessId[] {
    return this.#outsiders.map((machine) => machine.process);
  }

  /**
   * The processes whose nodes must be able to run. This excludes retired machines, damaged disks, and wiped machines
   * that have not become members again.
   */
  get sound(): readonly ProcessId[] {
    return this.#machines
      .filter((machine) => (!machine.wiped || machine.isMember) && !machine.disk.damaged && !machine.retired)
      .map((machine) => machine.process);
  }

  node(process: ProcessId): Node | undefined {
    return this.#machine(process).node;
  }

  disk(process: ProcessId): Disk {
    return this.#machine(process).disk;
  }

  /** What the node of the process has measured since it was started. */
  metrics(process: ProcessId): MetricsRegistry {
    const { metrics, node, transport } = this.#machine(process);
    node?.collectMetrics();
    transport?.collect();
    return metrics;
  }

  /** Sends a frame in the name of the process's node. @internal */
  sendAs(process: ProcessId, to: NodeId, frame: Uint8Array): void {
    this.#machine(process).transport?.send(to, frame);
  }

  /** How often the node or client went down. */
  crashes(process: ProcessId): number {
    return isClient(process) ? this.clients.crashes(process) : this.#machine(process).crashes;
  }

  /** The number of callbacks of the node or client that became due while it was paused. */
  postponed(process: ProcessId): number {
    return this.#host(process).postponed;
  }

  /** Binds callbacks to the current incarnation of a node or client. */
  fenceOf(process: ProcessId): Fence {
    return this.#host(process).fence();
  }

  /** The clocks of a node or client. */
  clockOf(process: ProcessId): Clock {
    return this.fenceOf(process).clock();
  }

  address(process: ProcessId): Address {
    return this.#machine(process).address;
  }

  processesOn(host: string): ProcessId[] {
    return this.processes.filter((process) => this.address(process).host === host);
  }

  zoneOf(process: ProcessId): string | undefined {
    const { zones } = this.options;
    return zones === undefined ? undefined : `zone-${(process % zones) + 1}`;
  }

  #host(process: ProcessId): SimulatedProcess {
    return isClient(process) ? this.clients.host(process) : this.#machine(process);
  }

  /** Why the node cannot be started any more; undefined while it can. */
  brokenBecause(process: ProcessId): string | undefined {
    return this.#machine(process).broken;
  }

  /** The process that runs the node with this id. */
  processOf(id: NodeId): ProcessId | undefined {
    return this.#machines.find((machine) => machine.node?.id === id)?.process;
  }

  /** Returns a function that removes the watcher. */
  watch(watcher: WorldWatcher): () => void {
    this.#watchers = [...this.#watchers, watcher];
    return () => {
      this.#watchers = this.#watchers.filter((other) => other !== watcher);
    };
  }

  // ---- processes ----

  /** Starts the node, unless it is running, is retired, or has found its disk damaged. */
  start(process: ProcessId): void {
    const machine = this.#machine(process);
    if (machine.node !== undefined || machine.broken !== undefined || machine.retired) return;
    machine.nextIncarnation();
    const fence = machine.fence();
    if (machine.wasMember && this.options.seeds === undefined) machine.join = this.#whereTheClusterIs(machine);
    this.note(`${processName(process)} starts`);
    fence.enter(() => {
      const node = this.#createNode(machine, fence);
      machine.node = node;
      for (const watcher of this.#watchersOf(process)) watcher.onUp?.(process);
      let clients = 0;
      this.network.listen(process, {
        accept: (connection, answer) => {
          // In production the server's network adapter enforces this limit, but that adapter is not simulated.
          if (clients >= this.#settings.limits.clientConnectionsMax) {
            connection.close('the server has its limit of connections');
            return { onFrame: () => undefined, onClose: () => undefined };
          }
          clients += 1;
          const send = (frame: Uint8Array): void => {
            this.onPoint?.(process, 'reply: before');
            connection.send(frame);
            this.onPoint?.(process, 'reply: sent');
          };
          // The kernel accepts the connection. A paused process sees the connection when it resumes, and then its
          // frames.
          let link: ClientLink;
          fence.enter(() => {
            link = node.openClient({ ...connection, send });
            answer({ clusterId: node.clusterId, node: node.id });
          });
          return {
            onFrame: (frame) => fence.enter(() => node.onClientFrame(link, frame)),
            onClose: () => {
              clients -= 1;
              fence.enter(() => node.onClientClose(link));
            },
          };
        },
      });
      node.start();
    });
  }

  /** Starts each founder once the one before it has checked in, so that process 0 is n1 and process 1 is n2. */
  startInOrder(): void {
    const checkedIn = (): unknown => this.#machine(0).node?.report().present;
    for (const process of this.processes.slice(0, this.options.nodes)) {
      this.start(process);
      if (process < this.options.nodes - 1) this.runUntil(() => checkedIn() === process + 1, CHECK_IN_MS_MAX);
    }
  }

  startAll(): void {
    for (const process of this.processes) this.start(process);
  }

  /** Starts a cluster of one node. */
  startSecondCluster(address: Address): ProcessId {
    return this.#startOutsider((machine) => {
      machine.address = address;
    });
  }

  /** Starts a copy of the node's disk at a new address. */
  startClone(original: ProcessId): ProcessId {
    return this.#startOutsider((machine) => {
      machine.disk.copyFrom(this.disk(original));
      machine.join = this.#whereTheClusterIs(this.#machine(original));
    });
  }

  #startOutsider(prepare: (machine: Machine) => void): ProcessId {
    const process = FIRST_OUTSIDER + this.#outsiders.length;
    const machine = new Machine(
      this.schedule,
      process,
      addressOf(this.options, process),
      this.#newDisk(process, 0),
      undefined,
    );
    machine.onThrow = (error) => this.#onThrow(machine, error);
    prepare(machine);
    this.#outsiders.push(machine);
    this.start(process);
    return process;
  }

  /**
   * Cuts the power, so that uncommitted data is lost. In half of the cases the machine is back at once, and refuses
   * connections.
   */
  crash(process: ProcessId): void {
    if (this.#ends.chance(0.5)) this.kill(process);
    else this.#end(process);
  }

  /** Kills the process, as SIGKILL does. Its peers notice that its address refuses connections. */
  kill(process: ProcessId): void {
    if (this.#end(process)) this.#tellEnded(this.#machine(process));
  }

  #end(process: ProcessId): boolean {
    const machine = this.#machine(process);
    if (machine.node === undefined) return false;
    this.#stop(machine);
    this.note(`${processName(process)} crashes`);
    return true;
  }

  /** Powers the machine off permanently. Its disk is kept. */
  retire(process: ProcessId): void {
    this.#machine(process).retired = true;
    this.crash(process);
  }

  /** Starts a retired machine again. */
  bringBack(process: ProcessId): void {
    this.#machine(process).retired = false;
    this.start(process);
  }

  /** Stops the node gracefully, as SIGTERM does. */
  shutDown(process: ProcessId): void {
    const machine = this.#machine(process);
    const { node } = machine;
    this.note(`${processName(process)} shuts down`);
    machine.fence().enter(() => node?.prepareToStop(() => this.schedule.after(0, () => this.#stop(machine))));
  }

  /** Pauses the node until `resume`, as SIGSTOP and SIGCONT do. */
  pause(process: ProcessId): void {
    const machine = this.#machine(process);
    if (machine.node === undefined || machine.standsStill) return;
    machine.pause();
    this.note(`${processName(process)} is paused`);
  }

  suspend(process: ProcessId): void {
    const machine = this.#machine(process);
    if (machine.node === undefined || machine.standsStill) return;
    machine.suspend();
    this.note(`${processName(process)} is suspended`);
  }

  resume(process: ProcessId): void {
    const machine = this.#machine(process);
    if (!machine.standsStill) return;
    this.note(`${processName(process)} goes on`);
    machine.resume();
  }

  /**
   * Replaces the disk with an empty one. If `join` is given, the next node on this machine asks that process to admit
   * it. With `replaces`, it asks to replace that node.
   */
  wipe(process: ProcessId, join?: ProcessId, replaces?: NodeId): void {
    const machine = this.#machine(process);
    if (machine.node !== undefined) this.#stop(machine);
    machine.disk = this.#newDisk(process, this.schedule.nowUs);
    machine.broken = undefined;
    machine.wiped = true;
    machine.wasMember = false;
    machine.join = join === undefined ? undefined : this.#machine(join).address;
    machine.replaces = replaces;
    this.note(`${processName(process)} has an empty disk: what starts on it is another node`);
  }

  /** Cuts the power, and gives the process a member's disk. Returns the previous disk. */
  exchangeDisk(process: ProcessId, disk: Disk): Disk {
    this.crash(process);
    const machine = this.#machine(process);
    const { disk: former } = machine;
    machine.disk = disk;
    this.note(`${processName(process)} has another disk`);
    return former;
  }

  /** Stops the node and gives it a new address, by default another port. The old address no longer answers. */
  move(process: ProcessId, address?: Address): void {
    const machine = this.#machine(process);
    if (machine.node !== undefined) this.#stop(machine);
    machine.moves += 1;
    machine.address = address ?? addressOf(this.options, process, machine.moves);
    this.note(`${processName(process)} moves to ${formatAddress(machine.address)}`);
  }

  /** Sets the rate of the node's clock. Call it before the node starts. */
  setClockRate(process: ProcessId, rate: number): void {
    this.#machine(process).clockRate = rate;
  }

  moveWallClock(process: ProcessId, byMs: number): void {
    this.#machine(process).wallOffsetMs += byMs;
    this.note(`the wall clock of ${processName(process)} jumps by ${byMs} ms`);
  }

  /** Creates and starts a client process. */
  client(): SimulatedClient {
    return this.clients.add();
  }

  /** Switches some of the random streams to another seed at `atMs`. */
  branch({ atMs, seed, part }: Branch): void {
    this.schedule.first(atMs * 1000, () => {
      this.random.branch(seed, part);
      if (part !== 'faults') this.schedule.reseed(seed);
    });
  }

  // ---- time ----

  runFor(ms: number): void {
    this.schedule.runTo(this.schedule.nowUs + ms * 1000);
  }

  /**
   * Runs until the condition holds, and tests it every `everyMs`. Returns false if it does not hold within `limitMs`.
   */
  runUntil(condition: () => boolean, limitMs: number, everyMs = 1): boolean {
    const endUs = this.schedule.nowUs + limitMs * 1000;
    for (;;) {
      if (condition()) return true;
      if (this.schedule.nowUs >= endUs) return false;
      this.schedule.runTo(Math.min(this.schedule.nowUs + everyMs * 1000, endUs));
    }
  }

  note(line: string): void {
    this.trace.note(this.schedule.nowUs, line);
    for (const watcher of this.#watchers) watcher.onNote?.(line);
  }

  // ---- ports ----

  #createNode(machine: Machine, fence: Fence): Node {
    const { process } = machine;
    const zone = this.zoneOf(process);
    const { adminHash, createNode = (ports, options) => new Node(ports, options) } = this.options;
    machine.metrics = new MetricsRegistry();
    const onPoint = (what: string): void => this.onPoint?.(process, what);
    const disk = {
      nowUs: () => this.schedule.nowUs,
      later: (delayUs: number, done: () => void) => void fence.later(delayUs, done),
      onFailure: (reason: string) => this.#fail(machine, `a write failed: ${reason}`),
      onPoint,
    };
    return createNode(
      {
        clock: fence.clock(
          () => this.#onTurn(process),
          () => this.options.turnUs?.(process) ?? this.#turnUs(),
        ),
        random: this.#nodeRandom,
        digest: (text) => murmur3(mapKeyToBytes(text)),
        logger: this.#logger(processName(process)),
        transport: this.#transport(machine, fence),
        dialer: this.#dialer(process, fence, onPoint),
        logStorage: machine.disk.logStorage(disk),
        stateStorage: machine.disk.stateStorage(disk),
        nodeRecords: machine.disk.nodeRecords(disk),
        disposal: { setAside: () => true, purge: () => undefined },
        metrics: machine.metrics,
      },
      {
        address: machine.address,
        join: machine.join,
        ...this.#seeds(),
        partitions: this.options.hasDefaultShape ? undefined : this.options.partitions,
        replication: this.options.replication,
        ...(isOutsider(process) && { clusterSize: 1, replication: 1 }),
        settings: this.#settings,
        protocols: this.options.protocols ?? protocols,
        ...(this.options.protocol === undefined ? {} : { protocol: this.options.protocol }),
        ...(zone === undefined ? {} : { zone }),
        ...(machine.replaces === undefined ? {} : { replaces: machine.replaces }),
        ...(adminHash !== undefined && {
          security: { mode: 'transitional', initialAdminHash: adminHash, onEnforced: () => undefined },
        }),
        onRejected: (reason) => {
          // Only a rejection with a damaged disk is permanent. Any other cause may be gone at the next start.
          if (machine.disk.damaged) machine.broken = reason;
          this.#fail(machine, `rejected: ${reason}`);
        },
      },
      process,
    );
  }

  /** The nodes' bootstrap options. The seeds are the original addresses of the first nodes. */
  #seeds(): Pick<NodeOptions, 'clusterSize' | 'seeds'> {
    const { nodes, seeds } = this.options;
    if (seeds === undefined) return { clusterSize: nodes };
    return {
      clusterSize: seeds,
      seeds: this.processes.slice(0, seeds).map((process) => addressOf(this.options, process)),
    };
  }

  /** Ends the process after a fatal error, as production does. */
  #fail(machine: Machine, reason: string): void {
    this.note(`${processName(machine.process)} stops: ${reason}`);
    this.#stop(machine);
  }

  #onThrow(machine: Machine, error: unknown): void {
    if (error instanceof PowerOff) {
      this.crash(machine.process);
      return;
    }
    if (!(error instanceof CorruptRecord)) throw error;
    machine.broken = error.message;
    this.#fail(machine, error.message);
  }

  /**
   * The address that an operator would pass to `-s`: that of a running member, or else that of the first other member.
   */
  #whereTheClusterIs(machine: Machine): Address | undefined {
    const others = this.#machines.filter(
      (other) => other !== machine && this.#isKnown(other) && !other.wiped && other.broken === undefined,
    );
    return (others.find((other) => other.node !== undefined) ?? others[0])?.address;
  }

  /** Whether users would name its address: it is a founder or has been a member, and is not retired. */
  #isKnown(machine: Machine): boolean {
    return !machine.retired && (machine.process < this.options.nodes || machine.isMember);
  }

  #stop(machine: Machine): void {
    const wasUp = machine.node !== undefined;
    if (wasUp) machine.crashes += 1;
    machine.wasMember = machine.isMember;
    machine.nextIncarnation();
    machine.disk.crash();
    machine.node = undefined;
    machine.transport = undefined;
    this.network.listen(machine.process, undefined);
    this.network.breakConnections(machine.process);
    for (const other of this.processes) this.network.renewLink(machine.process, other);
    if (wasUp) for (const watcher of this.#watchersOf(machine.process)) watcher.onDown?.(machine.process);
  }

  /** Tells the peers that the process has ended. In production they redial it, and the connection is refused. */
  #tellEnded(machine: Machine): void {
    const { process } = machine;
    for (const other of this.#machines) {
      if (other === machine) continue;
      this.network.at(this.network.arrivalUs(process, other.process, this.schedule.nowUs), () => {
        const isCut = this.network.isCut(process, other.process) || this.network.isCut(other.process, process);
        if (machine.node === undefined && !isCut) other.transport?.onEnded(process);
      });
    }
  }

  #onTurn(process: ProcessId): void {
    const layout = this.node(process)?.layout;
    if (layout?.formerCounts !== undefined) this.#partitions = Math.max(this.#partitions, layout.groups.length - 1);
    this.onPoint?.(process, 'turn: ended');
    for (const watcher of this.#watchersOf(process)) watcher.onTurn?.(process);
  }

  #watchersOf(process: ProcessId): readonly WorldWatcher[] {
    return isOutsider(process) ? [] : this.#watchers;
  }

  #logger(name: string): Logger {
    const line = (message: string): void => this.note(`${name}: ${message}`);
    return { debug: () => undefined, info: line, warn: line, error: line };
  }

  #transport(self: Machine, fence: Fence): PeerTransport {
    const { process, metrics } = self;
    self.transport = new SimulatedPeerTransport({
      process,
      network: this.network,
      settings: this.#settings,
      metrics,
      fence,
      processAt: (address) => this.#processAt(address),
      transportOf: (other) => this.#machine(other).transport,
      onStranger: (other, clusterId) => {
        const machine = this.#machine(other);
        machine.fence().enter(() => machine.node?.onStranger(self.address, clusterId));
      },
      onPoint: (what, frame) => this.onPoint?.(process, what, frame),
      address: self.address,
      isPaused: () => self.standsStill,
      onIdentified: (id) => this.#noteOtherName(self, id),
    });
    return self.transport;
  }

  /**
   * Notes in the trace when a node's id differs from its process's name, because nodes log each other by id. Each id is
   * noted once.
   */
  #noteOtherName(machine: Machine, id: NodeId): void {
    const name = processName(machine.process);
    if (machine.namedId !== id && nodeName(id) !== name) this.note(`${name} is ${nodeName(id)} to the other nodes`);
    machine.namedId = id;
  }

  #dialer(process: ProcessId, fence: Fence, onPoint: (what: string) => void = () => undefined): Dialer {
    return {
      dial: (address, handlers) => {
        const connection = this.network.dial(process, this.#processAt(address), {
          onOpen: () => fence.enter(() => handlers.onOpen()),
          onFrame: (frame) => fence.enter(() => handlers.onFrame(frame)),
          onProgress: (isDelayed) => fence.enter(() => handlers.onProgress?.(isDelayed)),
          onClose: (reason) => fence.enter(() => handlers.onClose(reason)),
        });
        const send = (frame: Uint8Array): void => {
          onPoint('request: before');
          connection.send(frame);
          onPoint('request: sent');
        };
        return {
          ...connection,
          send,
          get identity(): NodeIdentity | undefined {
            return connection.identity;
          },
        };
      },
    };
  }

  /** Returns -1 if no process has the address. */
  #processAt(address: Address): ProcessId {
    const { host, port } = address;
    const isThere = (machine: Machine): boolean => machine.address.port === port && machine.address.host === host;
    return (this.#machines.find(isThere) ?? this.#outsiders.find(isThere))?.process ?? -1;
  }

  #newDisk(process: ProcessId, generation: number): Disk {
    const purpose = generation === 0 ? `disk ${process}` : `disk ${process} ${generation}`;
    return new Disk(this.random.stream(purpose), { commitUs: this.options.commitUs ?? COMMIT_US });
  }

  #machine(process: ProcessId): Machine {
    const machine = isOutsider(process) ? this.#outsiders[process - FIRST_OUTSIDER] : this.#machines[process];
    if (machine === undefined) throw new RangeError(`no process ${process}`);
    return machine;
  }
}
