/**
 * The fault injector. Scenarios inject faults only through it, so that each fault is counted and logged, and can be
 * omitted when a failing run is shrunk.
 */
import type { NodeId } from '@kvorum/common';
import { nodeName } from '@kvorum/common';
import { COMMIT_US } from '../world/disk.ts';
import { RETRANSMISSION_US } from '../world/lossy-link.ts';
import type { Fate, ProcessId, NetworkFaults } from '../world/network.ts';
import { calmNetwork } from '../world/network.ts';
import { isClient, processName, processNames } from '../world/process-name.ts';
import type { ScheduledEvent } from '../world/schedule.ts';
import type { ReadFault } from '../world/slow-reads.ts';
import type { World } from '../world/world.ts';
import { PowerOff } from '../world/world.ts';
import { measureNoise } from './noise.ts';

/** The operator's requests. They count as faults, so that a failing run can be shrunk without them. */
export const changeKinds = ['add', 'drain', 'rebalance', 'replication', 'leaders', 'partitions', 'cancel'] as const;

export const faultKinds = [
  'crash',
  'crash-at-a-moment',
  'crash-all',
  'restart-storm',
  'pause',
  'wiped-disk',
  'new-address',
  'second-cluster',
  'swapped-addresses',
  'clone',
  'isolate',
  'cut',
  'one-way-cut',
  'slow-link',
  'silent-link',
  'half-open',
  'noise',
  'slow-disk',
  'slow-reads',
  'failed-commit',
  'full-disk',
  'torn-write',
  'bit-flip',
  'older-copy',
  'repaired-disk',
  'clock-jump',
  'clock-drift',
  'client-crash',
  'client-pause',
  'client-cut',
  'slow-reader',
  'overload',
  'permanent-loss',
  ...changeKinds,
] as const;

export type FaultKind = (typeof faultKinds)[number];

/** The record of one injected fault. */
export interface Deed {
  /** The fault's index among all faults of the run, from 0. `--without` takes these numbers. */
  readonly number: number;
  readonly kind: FaultKind;
  readonly atMs: number;
  readonly processes: readonly ProcessId[];
  readonly text: string;
  /** Whether the fault was omitted from this run. */
  readonly spared: boolean;
  /** A description of the fault's observed effect. Undefined if the fault was omitted or has affected nothing. */
  readonly effect: string | undefined;
  /** Whether the fault has had an effect. */
  readonly fired: boolean;
}

/** Describes the effect that a fault has had since its injection. Returns undefined if it has had none yet. */
type Measure = () => string | undefined;

/** Describes a fault's effect on one frame. Returns undefined if the frame is not affected. */
type FrameMeasure = (frame: {
  readonly from: ProcessId;
  readonly to: ProcessId;
  readonly tookUs: number;
  readonly fate: Fate;
}) => string | undefined;

/** Creates a fault's record, which keeps the first effect that `measure` reports. */
function inflicted(facts: Omit<Deed, 'effect' | 'fired'>, measure: Measure): Deed {
  let effect: string | undefined;
  return {
    ...facts,
    get effect() {
      return facts.spared ? undefined : (effect ??= measure());
    },
    get fired() {
      return this.effect !== undefined;
    },
  };
}

export class Nemesis {
  readonly #world: World;
  readonly #spared: ReadonlySet<number>;
  readonly #deeds: Deed[] = [];
  readonly #watchers: ((deed: Deed) => void)[] = [];
  /** The scheduled later steps of faults, such as a restart. */
  #coming: ScheduledEvent[] = [];

  /** Faults with a number in `spared` do not happen. */
  constructor(world: World, spared: ReadonlySet<number> = new Set()) {
    this.#world = world;
    this.#spared = spared;
  }

  get deeds(): readonly Deed[] {
    return this.#deeds;
  }

  /** Copies the faults' records, with their effects so far, into plain objects. */
  report(): Deed[] {
    return this.#deeds.map((deed) => ({ ...deed }));
  }

  watch(watcher: (deed: Deed) => void): void {
    this.#watchers.push(watcher);
  }

  // ---- nodes ----

  crash(process: ProcessId): void {
    this.#do('crash', [process], 'power off', this.#crashesOf([process]), () => this.#world.crash(process));
  }

  /** All nodes of the host lose power at the same moment. */
  crashHost(host: string): void {
    const processes = this.#world.processesOn(host);
    this.#do('crash', processes, `power off at ${host}`, this.#crashesOf(processes), () => {
      for (const process of processes) this.#world.crash(process);
    });
  }

  /** Kills the process. Its machine stays up, and refuses connections. */
  kill(process: ProcessId): void {
    this.#do('crash', [process], 'killed', this.#crashesOf([process]), () => this.#world.kill(process));
  }

  /** Cuts the power permanently: `heal` does not restart these processes. */
  lose(...processes: readonly ProcessId[]): void {
    this.#do('permanent-loss', processes, 'power off, permanently', this.#crashesOf(processes), () => {
      for (const process of processes) this.#world.retire(process);
    });
  }

  /**
   * Cuts the power `afterMs` after the process next reaches a crash point of the kind `what`, such as
   * `state commit: written`. With 0, the process runs no code after that point.
   */
  crashAt(process: ProcessId, what: string, afterMs: number): void {
    const text = `power off ${afterMs} ms after "${what}"`;
    // A crash before the crash point is the effect of another fault.
    let measure: Measure = () => undefined;
    this.#do(
      'crash-at-a-moment',
      [process],
      text,
      () => measure(),
      () => {
        this.#world.onPoint = (at, kind) => {
          if (at !== process || kind !== what) return;
          this.#world.onPoint = undefined;
          measure = this.#crashesOf([process]);
          if (afterMs === 0) throw new PowerOff();
          this.#after(afterMs, () => this.#world.crash(process));
        };
      },
    );
  }

  /** Cancels the pending crash point and the scheduled steps of all faults. */
  #disarm(): void {
    this.#world.onPoint = undefined;
    for (const event of this.#coming) event.cancel();
    this.#coming = [];
  }

  /** Crashes all nodes at once, and restarts them after `downMs`. */
  crashAll(downMs: number): void {
    const { processes, nowMs } = this.#world;
    const crashed = this.#crashesOf(processes, 2);
    // A later crash is the effect of another fault.
    const measure = (): string | undefined => (this.#world.nowMs === nowMs ? crashed() : undefined);
    this.#do('crash-all', processes, `power off, for ${downMs} ms`, measure, () => {
      for (const process of processes) this.#world.crash(process);
      this.#after(downMs, () => this.#world.startAll());
    });
  }

  /** Crashes and restarts the process repeatedly. `livesMs` gives the time from each restart to the next crash. */
  storm(process: ProcessId, livesMs: readonly number[]): void {
    const text = `dies ${livesMs.length} times in a row`;
    this.#do('restart-storm', [process], text, this.#crashesOf([process], 2), () => {
      let atMs = 0;
      for (const lifeMs of livesMs) {
        this.#after(atMs, () => this.#world.crash(process));
        this.#after(atMs + 1, () => this.#world.start(process));
        atMs += 1 + lifeMs;
      }
    });
  }

  /** Pauses the process. Its timers fire late, when it resumes. */
  pause(process: ProcessId, ms: number): void {
    this.#do('pause', [process], `is paused for ${ms} ms`, this.#postponedOf(process), () => {
      this.#world.pause(process);
      this.#after(ms, () => this.#world.resume(process));
    });
  }

  /** Suspends the process's machine. Unlike in a pause, its monotonic clock stops. */
  suspend(process: ProcessId, ms: number): void {
    this.#do('pause', [process], `is suspended for ${ms} ms`, this.#postponedOf(process), () => {
      this.#world.suspend(process);
      this.#after(ms, () => this.#world.resume(process));
    });
  }

  /**
   * Restarts the process with an empty disk. Unless it has seeds, the new node asks the process `join` to admit it.
   * With `replaces`, it asks to replace that node.
   */
  wipe(process: ProcessId, join?: ProcessId, replaces?: NodeId): void {
    const place = replaces === undefined ? '' : `, in the place of ${nodeName(replaces)}`;
    const way = join === undefined ? '' : `, by way of ${processName(join)}${place}`;
    const text = `comes back with an empty disk${way}`;
    const before = this.#world.disk(process);
    const measure = (): string | undefined =>
      !before.isEmpty && this.#world.disk(process) !== before ? 'a disk with data is gone' : undefined;
    this.#do('wiped-disk', [process], text, measure, () => {
      this.#world.wipe(process, join, replaces);
      this.#world.start(process);
    });
  }

  move(process: ProcessId): void {
    const before = this.#world.address(process).port;
    const measure = (): string | undefined => {
      const { port } = this.#world.address(process);
      return port === before ? undefined : `port ${port} instead of ${before}`;
    };
    this.#do('new-address', [process], 'comes back on another port', measure, () => {
      this.#world.move(process);
      this.#world.start(process);
    });
  }

  /** Restarts the node on another port, and starts a second cluster of one node at its old address. */
  yieldAddress(process: ProcessId): void {
    const world = this.#world;
    let outsider: ProcessId | undefined;
    const measure = (): string | undefined =>
      outsider !== undefined && world.node(outsider)?.healthy === true ? 'a second cluster serves there' : undefined;
    this.#do('second-cluster', [process], 'moves, and a second cluster takes its address', measure, () => {
      const address = world.address(process);
      world.move(process);
      outsider = world.startSecondCluster(address);
      world.start(process);
    });
  }

  swapAddresses(a: ProcessId, b: ProcessId): void {
    const world = this.#world;
    const [ofA, ofB] = [world.address(a), world.address(b)];
    this.#do('swapped-addresses', [a, b], "come back at each other's address", this.#crashesOf([a, b], 2), () => {
      world.move(a, ofB);
      world.move(b, ofA);
      world.start(a);
      world.start(b);
    });
  }

  /**
   * Starts a copy of the node's data directory at another address. Returns the new process, or undefined if the fault
   * is omitted.
   */
  clone(process: ProcessId): ProcessId | undefined {
    let clone: ProcessId | undefined;
    const measure = (): string | undefined => (clone === undefined ? undefined : `${processName(clone)} has started`);
    this.#do('clone', [process], 'a copy of its data starts elsewhere', measure, () => {
      clone = this.#world.startClone(process);
    });
    return clone;
  }

  /** Makes the node's wall clock jump. */
  jumpClock(process: ProcessId, byMs: number): void {
    const clock = this.#world.clockOf(process);
    const aheadMs = (): number => Math.round(clock.wallMs() - clock.monotonicMs());
    const beforeMs = aheadMs();
    const measure = (): string | undefined => {
      const jumpMs = aheadMs() - beforeMs;
      return byMs !== 0 && Math.abs(jumpMs - byMs) <= 1 ? `the clock shows ${jumpMs} ms more` : undefined;
    };
    this.#do('clock-jump', [process], `the wall clock jumps by ${byMs} ms`, measure, () => {
      this.#world.moveWallClock(process, byMs);
    });
  }

  /** Gives each node and each client its own clock rate, which applies from its next start. */
  driftClocks(rate: () => number): void {
    const { processes } = this.#world;
    const rates = processes.map(rate);
    const farthestOff = (ids: readonly ProcessId[]): number =>
      Math.max(...ids.map((process) => Math.abs(this.#world.clockOf(process).monotonicMs() - this.#world.nowMs)));
    const measure = (): string | undefined => {
      // The drift counts once both a node's and a client's clock are off by over 0.1 % of the elapsed time, and by over
      // 1 ms.
      const errorMs = Math.min(farthestOff(processes), farthestOff(this.#world.clients.processes));
      return errorMs > Math.max(1, this.#world.nowMs / 1000) ? `clocks are ${errorMs.toFixed(0)} ms off` : undefined;
    };
    this.#do('clock-drift', processes, `clocks run at ${rates.join(', ')}`, measure, () => {
      for (const [place, process] of processes.entries()) this.#world.setClockRate(process, rates[place] ?? 1);
      // Clients reuse the nodes' rates, so that the number of clients does not shift later random draws.
      this.#world.clients.clockRate = (client) => rates[client % rates.length] ?? 1;
    });
  }

  // ---- network ----

  isolate(process: ProcessId): void {
    const { network, processes } = this.#world;
    const whole = processes.filter((other) => !network.isCut(process, other) && !network.isCut(other, process));
    // Other faults may have cut some of the node's links. So only the first frame on a link that was intact shows the
    // effect.
    let first: Fate | undefined;
    const measure = this.#onFrames(({ from, to, fate }) => {
      const isOfIt = (from === process && whole.includes(to)) || (to === process && whole.includes(from));
      if (isOfIt && fate !== 'lost') first ??= fate;
      return first === 'cut' ? 'the next frame was cut off' : undefined;
    });
    this.#do('isolate', [process], 'reaches no other node', measure, () => {
      for (const other of processes) if (other !== process) network.cut(process, other);
    });
  }

  cut(a: ProcessId, b: ProcessId): void {
    const isCut = (from: ProcessId, to: ProcessId): boolean => (from === a && to === b) || (from === b && to === a);
    this.#do('cut', [a, b], 'no frames between them', this.#cutOff(isCut), () => this.#world.network.cut(a, b));
  }

  cutOneWay(from: ProcessId, to: ProcessId): void {
    const text = `no frames from ${processName(from)} to ${processName(to)}`;
    const isCut = (a: ProcessId, b: ProcessId): boolean => a === from && b === to;
    this.#do('one-way-cut', [from, to], text, this.#cutOff(isCut), () => this.#world.network.cutOneWay(from, to));
  }

  /** Cuts all links between nodes but the ones to keep, as one fault. Clients reach every node. */
  keepOnly(keep: (a: ProcessId, b: ProcessId) => boolean): void {
    const { processes, network } = this.#world;
    const kept: string[] = [];
    for (const a of processes)
      for (const b of processes) if (a < b && keep(a, b)) kept.push(`${processName(a)}–${processName(b)}`);
    const isCut = (a: ProcessId, b: ProcessId): boolean => !keep(Math.min(a, b), Math.max(a, b));
    this.#do('cut', processes, `only the links ${kept.join(', ')} are left`, this.#cutOff(isCut), () => {
      for (const a of processes) for (const b of processes) if (a < b && !keep(a, b)) network.cut(a, b);
    });
  }

  slowLink(from: ProcessId, to: ProcessId, byMs: number): void {
    const text = `frames from ${processName(from)} to ${processName(to)} take ${byMs} ms longer`;
    const measure = this.#onFrames((frame) =>
      frame.from === from && frame.to === to && frame.tookUs >= byMs * 1000 ? tookText(frame.tookUs) : undefined,
    );
    this.#do('slow-link', [from, to], text, measure, () => this.#world.network.slowDown(from, to, byMs * 1000));
  }

  /**
   * Loses the fraction `loss` of the packets from each sender to each receiver, nodes or clients. TCP retransmits them.
   */
  losePackets(senders: readonly ProcessId[], receivers: readonly ProcessId[], loss: number): void {
    const names = (processes: readonly ProcessId[]): string => processes.map(processName).join(', ');
    const text = `${Math.round(loss * 100)} % of the packets from ${names(senders)} to ${names(receivers)} are lost`;
    const measure = this.#onFrames(({ from, to, tookUs }) =>
      senders.includes(from) && receivers.includes(to) && tookUs >= RETRANSMISSION_US ? tookText(tookUs) : undefined,
    );
    this.#do('slow-link', [...new Set([...senders, ...receivers])], text, measure, () => {
      for (const from of senders) for (const to of receivers) this.#world.network.losePackets(from, to, loss);
    });
  }

  /** Limits both directions between two processes, which may be nodes or clients. */
  limitBandwidth(a: ProcessId, b: ProcessId, bytesPerSecond: number): void {
    const { network } = this.#world;
    const text = `the link between ${processName(a)} and ${processName(b)} carries ${bytesPerSecond} bytes/s`;
    const measure = this.#onFrames(({ from, to, tookUs }) =>
      ((from === a && to === b) || (from === b && to === a)) && tookUs > 2 * calmNetwork.delayUs[1]
        ? tookText(tookUs)
        : undefined,
    );
    this.#do('slow-link', [a, b], text, measure, () => {
      network.limitBandwidth(a, b, bytesPerSecond);
      network.limitBandwidth(b, a, bytesPerSecond);
    });
  }

  /** Silently drops all frames from `from` to `to`, until the two nodes reconnect. */
  silenceLink(from: ProcessId, to: ProcessId): void {
    const text = `nothing comes over their link from ${processName(from)} any more`;
    const measure = this.#cutOff((a, b) => a === from && b === to);
    this.#do('silent-link', [from, to], text, measure, () => this.#world.network.silenceLink(from, to));
  }

  /** Makes the node's client connections half-open: they drop all frames, and neither end is notified. */
  halfOpen(process: ProcessId): void {
    const isLost = (from: ProcessId, to: ProcessId): boolean =>
      (isClient(from) && to === process) || (from === process && isClient(to));
    this.#do(
      'half-open',
      [process],
      'its client connections are dead, and nobody is told',
      this.#cutOff(isLost),
      () => {
        this.#world.network.halfOpenConnections(process);
      },
    );
  }

  noise(faults: NetworkFaults): void {
    const { delayUs, loss, duplication } = faults;
    const text = `delays up to ${delayUs[1] / 1000} ms, ${Math.round(loss * 100)} % lost, ${Math.round(duplication * 100)} % repeated`;
    const { network } = this.#world;
    this.#do('noise', this.#world.processes, text, measureNoise(network, faults), () => {
      network.faults = faults;
    });
  }

  // ---- disks ----

  slowDisk(process: ProcessId, factor: number): void {
    const { figures } = this.#world.disk(process);
    figures.longestCommitUs = 0;
    const measure = (): string | undefined =>
      figures.longestCommitUs >= factor * COMMIT_US[0]
        ? `a commit took ${figures.longestCommitUs / 1000} ms`
        : undefined;
    this.#do('slow-disk', [process], `commits take ${factor} times as long`, measure, () => {
      this.#world.disk(process).slowness = factor;
    });
  }

  slowReads(processes: readonly ProcessId[], fault: ReadFault): void {
    const disks = processes.map((process) => this.#world.disk(process));
    const loads = (): number => disks.reduce((sum, { figures }) => sum + figures.loads, 0);
    const before = loads();
    const text = `reads take up to ${fault.loadUs[1] / 1000} ms, and ${fault.cachedRecordsMax} records are cached`;
    const measure = (): string | undefined => (loads() > before ? 'a read was cold' : undefined);
    this.#do('slow-reads', processes, text, measure, () => {
      for (const disk of disks) disk.readFault = fault;
    });
  }

  /** The next commit fails, which ends the process. */
  failCommit(process: ProcessId): void {
    this.#do('failed-commit', [process], 'the next commit fails', this.#onDisk(process, 'failed'), () => {
      this.#world.disk(process).failsOnce = true;
    });
  }

  fillDisk(process: ProcessId): void {
    this.#do('full-disk', [process], 'the disk is full', this.#onDisk(process, 'full'), () => {
      this.#world.disk(process).full = true;
    });
  }

  /** Cuts the power in the middle of the next commit, which leaves a torn record. */
  tearWrite(process: ProcessId): void {
    const torn = this.#onDisk(process, 'torn');
    let effect: string | undefined;
    const stop = this.#world.watch({
      onDown: (down) => {
        if (down !== process) return;
        stop();
        // The commit in flight may be of a kind that cannot be torn.
        effect = torn() ?? (this.#world.disk(process).tearsOnce ? 'power off, and nothing to tear' : undefined);
      },
    });
    this.#do(
      'torn-write',
      [process],
      'power off in the middle of the next record',
      () => effect,
      () => {
        this.#world.disk(process).tearsOnce = true;
      },
    );
  }

  /** Cuts the power, and flips one bit on the node's disk. */
  flipBit(process: ProcessId): void {
    let flipped = false;
    const measure = (): string | undefined => (flipped ? 'a bit flipped' : undefined);
    this.#do('bit-flip', [process], 'power off, and a bit of the disk flips', measure, ({ number }) => {
      // A separate random stream keeps the run's later draws the same when this fault is omitted.
      const random = this.#world.random.stream(`bit ${number}`);
      this.#world.crash(process);
      flipped = this.#world.brokenBecause(process) === undefined && this.#world.disk(process).flipBit(random);
    });
  }

  /**
   * Cuts the power, and replaces the node's data with an older copy. `copy` is the function that `Disk.copy` returned.
   */
  putBack(process: ProcessId, copy: () => void): void {
    const disk = this.#world.disk(process);
    const before = disk.commitCount;
    const measure = (): string | undefined => (disk.commitCount < before ? 'commits are gone' : undefined);
    this.#do('older-copy', [process], 'power off, and an older copy of its data', measure, () => {
      this.#world.crash(process);
      copy();
    });
  }

  /**
   * Cuts the power, and removes the node's logs and states as the repair of a damaged disk does. The node must fetch
   * both from its peers.
   */
  repair(process: ProcessId): void {
    const disk = this.#world.disk(process);
    const measure = (): string | undefined => (disk.commitCount === 0 ? 'log and state are gone' : undefined);
    this.#do('repaired-disk', [process], 'power off, and neither log nor state are left', measure, () => {
      this.#world.crash(process);
      disk.repair();
    });
  }

  // ---- clients ----

  /** Cuts the links from each of these clients to the nodes for which `mayReach` is false. */
  cutClients(clients: readonly ProcessId[], mayReach: (client: ProcessId, process: ProcessId) => boolean): void {
    const isCut = (from: ProcessId, to: ProcessId): boolean =>
      isClient(from) ? clients.includes(from) && !mayReach(from, to) : clients.includes(to) && !mayReach(to, from);
    this.#do('client-cut', clients, 'some clients reach some nodes only', this.#cutOff(isCut), () => {
      for (const client of clients) {
        for (const process of this.#world.processes) {
          if (!mayReach(client, process)) this.#world.network.cut(client, process);
        }
      }
    });
  }

  /** The callback `crash` must end the client's process and its operations in flight, and restart the process. */
  crashClient(client: ProcessId, downMs: number, crash: () => void): void {
    this.#do('client-crash', [client], `a client dies, for ${downMs} ms`, this.#crashesOf([client]), crash);
  }

  /** Pauses the client. Its deadlines may pass before it resumes. */
  pauseClient(client: ProcessId, ms: number): void {
    this.#do('client-pause', [client], `a client is paused for ${ms} ms`, this.#postponedOf(client), () => {
      this.#world.clients.pause(client);
      this.#after(ms, () => this.#world.clients.resume(client));
    });
  }

  slowReader(client: ProcessId, byMs: number): void {
    const { slowestReads } = this.#world.network;
    slowestReads.delete(client);
    const measure = (): string | undefined => {
      const readUs = slowestReads.get(client) ?? 0;
      return readUs >= byMs * 1000 ? `a frame waits ${readUs / 1000} ms to be read` : undefined;
    };
    this.#do('slow-reader', [client], `a client takes ${byMs} ms to read a frame`, measure, () => {
      this.#world.network.slowReaders.set(client, byMs * 1000);
    });
  }

  /** The callback `burst` must start the operations, and return how many it has started. */
  overload(operations: number, burst: () => number): void {
    let started = 0;
    const measure = (): string | undefined => (started === operations ? `${started} at once` : undefined);
    this.#do('overload', [], `${operations} operations at once`, measure, () => {
      started = burst();
    });
  }

  // ---- the operator ----

  /** `send` sends the request, and calls its argument if the cluster accepts it. */
  change(kind: (typeof changeKinds)[number], text: string, send: (onAccepted: () => void) => void): void {
    let effect: string | undefined;
    this.#do(
      kind,
      [],
      text,
      () => effect,
      () => send(() => (effect = 'the change was accepted')),
    );
  }

  // ---- healing ----

  /** Ends all faults, and restarts the nodes that are down. */
  heal(): void {
    const { network, processes } = this.#world;
    network.healAll();
    network.faults = { ...calmNetwork };
    this.#disarm();
    for (const client of this.#world.clients.processes) this.#world.clients.resume(client);
    for (const process of processes) {
      const disk = this.#world.disk(process);
      disk.slowness = 1;
      disk.readFault = undefined;
      disk.full = false;
      disk.failsOnce = false;
      disk.tearsOnce = false;
      this.#world.resume(process);
      this.#world.start(process);
    }
    this.#world.note('healed');
  }

  // ---- measuring effects ----

  /** Reports an effect once these processes have crashed `atLeast` times in total. */
  #crashesOf(processes: readonly ProcessId[], atLeast = 1): Measure {
    const total = (): number => processes.reduce((sum, process) => sum + this.#world.crashes(process), 0);
    const before = total();
    return () => {
      const crashes = total() - before;
      return crashes >= atLeast ? `${crashes} times down` : undefined;
    };
  }

  /** Reports an effect once a pause has delayed an event of the process. */
  #postponedOf(process: ProcessId): Measure {
    const before = this.#world.postponed(process);
    return () => {
      const late = this.#world.postponed(process) - before;
      return late > 0 ? `${late} events came late` : undefined;
    };
  }

  #onDisk(process: ProcessId, what: 'failed' | 'full' | 'torn'): Measure {
    const { figures } = this.#world.disk(process);
    const before = figures[what];
    return () => (figures[what] > before ? `a commit was ${what}` : undefined);
  }

  /** Reports an effect once a frame is dropped on one of the links for which `isCut` is true. */
  #cutOff(isCut: (from: ProcessId, to: ProcessId) => boolean): Measure {
    return this.#onFrames(({ from, to, fate }) =>
      fate === 'cut' && isCut(from, to)
        ? `a frame from ${processName(from)} to ${processName(to)} was cut off`
        : undefined,
    );
  }

  /** Watches frames until `measure` reports an effect on one of them. */
  #onFrames(measure: FrameMeasure): Measure {
    const { network } = this.#world;
    let effect: string | undefined;
    const stop = network.watch((from, to, _frame, sentUs, fate) => {
      effect = measure({ from, to, tookUs: network.schedule.nowUs - sentUs, fate });
      if (effect !== undefined) stop();
    });
    return () => effect;
  }

  #do(
    kind: FaultKind,
    processes: readonly ProcessId[],
    text: string,
    measure: Measure,
    act: (deed: Deed) => void,
  ): void {
    const number = this.#deeds.length;
    const spared = this.#spared.has(number);
    const deed = inflicted({ number, kind, atMs: this.#world.nowMs, processes, text, spared }, measure);
    this.#deeds.push(deed);
    if (spared) return;
    const names = processNames(processes, this.#world.processes.length);
    this.#world.note(`fault ${number}: ${kind}, ${names}: ${text}`);
    for (const watcher of this.#watchers) watcher(deed);
    act(deed);
    // Measure now: an immediate effect may no longer be visible after the next fault.
    void deed.effect;
  }

  #after(ms: number, act: () => void): void {
    this.#coming.push(this.#world.schedule.after(ms * 1000, act));
  }
}

function tookText(us: number): string {
  return `a frame took ${us / 1000} ms`;
}
