/**
 * The simulated network. Frames between nodes may be lost, duplicated, delayed and reordered. Client connections keep
 * their order, but may be read slowly, become half-open, and break. Each direction between any two processes can be
 * cut, or limited in bandwidth.
 */
import type { Connection, ConnectionHandlers } from '@kvorum/common';
import type { Transmission } from './bandwidth.ts';
import { LimitedLink } from './bandwidth.ts';
import { ClientConnection } from './client-connection.ts';
import type { Acceptor, ConnectionNetwork, Fate, ProcessId } from './connection-network.ts';
import { LossyLink } from './lossy-link.ts';
import type { RandomStream } from './random-stream.ts';
import type { Schedule } from './schedule.ts';
import type { Trace } from './trace.ts';

export type { Fate, ProcessId };

export interface NetworkFaults {
  /** One-way delay, microseconds. */
  delayUs: readonly [min: number, max: number];
  /** Probability that a frame between nodes is lost, and that it arrives twice. */
  loss: number;
  duplication: number;
  /** Probability that a client frame breaks its connection, and that a request arrives twice. */
  clientReset: number;
  clientDuplication: number;
}

export const calmNetwork: NetworkFaults = {
  delayUs: [100, 600],
  loss: 0,
  duplication: 0,
  clientReset: 0,
  clientDuplication: 0,
};

export interface NetworkFigures {
  delivered: number;
  lost: number;
  duplicated: number;
  blocked: number;
  resets: number;
  /** The number of client requests that were duplicated. */
  repeated: number;
}

/** Called for every frame, once it has been delivered or dropped. */
export type FrameWatcher = (from: ProcessId, to: ProcessId, frame: Uint8Array, sentUs: number, fate: Fate) => void;

/** How long a connection over a cut link stays half-open before its ends notice. */
export const HALF_OPEN_US: readonly [number, number] = [500_000, 15_000_000];
/** How much later a repeated request arrives. */
export const REPETITION_US: readonly [number, number] = [500_000, 3_000_000];
/** The delay of a duplicate frame, as a multiple of the usual delay. */
const REPEATED_DELAY = 20;

/**
 * The frames that one process has sent to another over their current link, and that the receiver has not consumed yet.
 */
interface OnTheWay {
  bytes: number;
  /** When the last frame of a limited link arrives. */
  lastUs: number;
}

export class Network implements ConnectionNetwork {
  readonly schedule: Schedule;
  readonly #random: RandomStream;
  readonly #trace: Trace;
  readonly #cut = new Set<number>();
  /** Additional delay of a slow link, microseconds. */
  readonly #slow = new Map<number, number>();
  readonly #limited = new Map<number, LimitedLink>();
  readonly #lossy = new Map<number, LossyLink>();
  /** The clients that read slowly, with the microseconds that each takes per frame. */
  readonly slowReaders = new Map<ProcessId, number>();
  /** The longest delay that each slow reader has imposed on a frame, in microseconds. */
  readonly slowestReads = new Map<ProcessId, number>();
  /** The hash of the token that a client presents. Other clients are anonymous. */
  readonly tokenHashes = new Map<ProcessId, string>();
  readonly #acceptors = new Map<ProcessId, Acceptor>();
  readonly #connections = new Set<ClientConnection>();
  /** The directions in which the current links between nodes silently drop all frames. */
  readonly #silent = new Set<number>();
  readonly #onTheWay = new Map<number, OnTheWay>();
  readonly figures: NetworkFigures = {
    delivered: 0,
    lost: 0,
    duplicated: 0,
    blocked: 0,
    resets: 0,
    repeated: 0,
  };
  faults: NetworkFaults = { ...calmNetwork };
  #watchers: readonly FrameWatcher[] = [];

  constructor(schedule: Schedule, random: RandomStream, trace: Trace) {
    this.schedule = schedule;
    this.#random = random;
    this.#trace = trace;
  }

  /** Returns a function that removes the watcher. */
  watch(watcher: FrameWatcher): () => void {
    this.#watchers = [...this.#watchers, watcher];
    return () => {
      this.#watchers = this.#watchers.filter((other) => other !== watcher);
    };
  }

  // ---- links ----

  cutOneWay(from: ProcessId, to: ProcessId): void {
    this.#cut.add(linkOf(from, to));
  }

  cut(a: ProcessId, b: ProcessId): void {
    this.cutOneWay(a, b);
    this.cutOneWay(b, a);
  }

  /** Ends the cut of one direction. */
  repair(from: ProcessId, to: ProcessId): void {
    this.#cut.delete(linkOf(from, to));
  }

  /** Adds a delay to every frame in one direction. */
  slowDown(from: ProcessId, to: ProcessId, byUs: number): void {
    this.#slow.set(linkOf(from, to), byUs);
  }

  /** Loses the fraction `loss` of the packets in one direction. They are retransmitted. */
  losePackets(from: ProcessId, to: ProcessId, loss: number): void {
    this.#lossy.set(linkOf(from, to), new LossyLink(this.#random, loss));
  }

  /** Limits the bandwidth that all frames in one direction share. */
  limitBandwidth(from: ProcessId, to: ProcessId, bytesPerSecond: number): void {
    const link = this.#limited.get(linkOf(from, to)) ?? new LimitedLink(this.schedule, bytesPerSecond);
    link.bytesPerSecond = bytesPerSecond;
    this.#limited.set(linkOf(from, to), link);
  }

  isLimited(from: ProcessId, to: ProcessId): boolean {
    return this.#limited.size > 0 && this.#limited.get(linkOf(from, to))?.isLimited === true;
  }

  /** Calls `onSent` at once unless the bandwidth is limited. */
  transmit(from: ProcessId, to: ProcessId, transmission: Transmission): void {
    if (this.isLimited(from, to)) this.#limited.get(linkOf(from, to))?.transmit(transmission);
    else transmission.onSent();
  }

  /** Delivers a part of a frame, or an acknowledgement, which is too small to need bandwidth. */
  signal(from: ProcessId, to: ProcessId, arrive: () => void): void {
    this.schedule.after(this.#delayUs(from, to), () => this.isCut(from, to) || arrive());
  }

  /**
   * Ends all cuts, delays, packet loss and bandwidth limits of links, resets half-open connections, and lets clients
   * read at full speed.
   */
  healAll(): void {
    this.#cut.clear();
    this.#slow.clear();
    this.#lossy.clear();
    for (const link of this.#limited.values()) link.bytesPerSecond = Infinity;
    this.slowReaders.clear();
    this.#silent.clear();
    for (const connection of this.#connections) {
      if (connection.isDead) connection.break('connection reset');
      else connection.hurry();
    }
  }

  isSlow(from: ProcessId, to: ProcessId): boolean {
    const link = linkOf(from, to);
    return (this.#slow.get(link) ?? 0) > 0 || this.#lossy.has(link) || this.isLimited(from, to);
  }

  isCut(from: ProcessId, to: ProcessId): boolean {
    return this.#cut.size > 0 && this.#cut.has(linkOf(from, to));
  }

  // ---- nodes ----

  listen(process: ProcessId, acceptor: Acceptor | undefined): void {
    if (acceptor === undefined) this.#acceptors.delete(process);
    else this.#acceptors.set(process, acceptor);
  }

  acceptorOf(process: ProcessId): Acceptor | undefined {
    return this.#acceptors.get(process);
  }

  /** Makes the current link between two nodes drop all frames in one direction. Neither node is notified. */
  silenceLink(from: ProcessId, to: ProcessId): void {
    this.#silent.add(linkOf(from, to));
  }

  /** Whether the current link between two nodes silently drops frames in at least one direction. */
  isSilent(a: ProcessId, b: ProcessId): boolean {
    return this.#silent.size > 0 && (this.#silent.has(linkOf(a, b)) || this.#silent.has(linkOf(b, a)));
  }

  /**
   * Replaces the link between two nodes. Frames in flight on the old link do not count toward the new link's backlog.
   */
  renewLink(a: ProcessId, b: ProcessId): void {
    for (const link of [linkOf(a, b), linkOf(b, a)]) {
      this.#silent.delete(link);
      this.#onTheWay.delete(link);
    }
  }

  /** The bytes sent over the current link that the receiver has not consumed yet. */
  backlogBytes(from: ProcessId, to: ProcessId): number {
    return this.#onTheWay.get(linkOf(from, to))?.bytes ?? 0;
  }

  #onTheWayOver(from: ProcessId, to: ProcessId): OnTheWay {
    const link = linkOf(from, to);
    let onTheWay = this.#onTheWay.get(link);
    if (onTheWay === undefined) {
      onTheWay = { bytes: 0, lastUs: 0 };
      this.#onTheWay.set(link, onTheWay);
    }
    return onTheWay;
  }

  /** Records a frame that its sender has dropped. */
  drop(from: ProcessId, to: ProcessId, frame: Uint8Array): void {
    this.figures.lost += 1;
    this.noteFate(from, to, frame, this.schedule.nowUs, 'lost');
  }

  /**
   * Sends a frame between nodes. When the frame arrives, `receive` returns the receiver's handler, or undefined if
   * there is no receiver. The handler calls `taken` once the receiver, which may be paused, has consumed the frame.
   * `onProgress` is called while a link of limited bandwidth transmits the frame.
   */
  send(
    from: ProcessId,
    to: ProcessId,
    frame: Uint8Array,
    receive: () => ((frame: Uint8Array, taken: () => void) => void) | undefined,
    onProgress: () => void = () => undefined,
  ): void {
    const sentUs = this.schedule.nowUs;
    if (this.#random.chance(this.faults.loss)) {
      this.figures.lost += 1;
      this.noteFate(from, to, frame, sentUs, 'lost');
      return;
    }
    const onTheWay = this.#onTheWayOver(from, to);
    onTheWay.bytes += frame.length;
    let isTaken = false;
    const taken = (): void => {
      if (!isTaken) onTheWay.bytes -= frame.length;
      isTaken = true;
    };
    const arrive = (fate: Fate): void => {
      if (this.isCut(from, to) || (this.#silent.size > 0 && this.#silent.has(linkOf(from, to)))) {
        taken();
        this.figures.blocked += 1;
        this.noteFate(from, to, frame, sentUs, 'cut');
        return;
      }
      const deliver = receive();
      if (deliver === undefined) {
        taken();
        this.noteFate(from, to, frame, sentUs, 'nobody');
        return;
      }
      this.noteDelivered(from, to, frame, sentUs, fate);
      deliver(frame, taken);
    };
    const onSent = (): void => {
      const delayUs = this.#delayUs(from, to);
      // A queue releases frames back to back, and a real connection would not reorder them.
      if (this.isLimited(from, to)) onTheWay.lastUs = Math.max(onTheWay.lastUs + 1, this.schedule.nowUs + delayUs);
      this.schedule.after(Math.max(delayUs, onTheWay.lastUs - this.schedule.nowUs), () => arrive('delivered'));
      if (!this.#random.chance(this.faults.duplication)) return;
      this.figures.duplicated += 1;
      this.schedule.after(this.#delayUs(from, to) * REPEATED_DELAY, () => arrive('repeated'));
    };
    this.transmit(from, to, { bytes: frame.length, onProgress, onSent });
  }

  // ---- client connections ----

  dial(from: ProcessId, to: ProcessId, handlers: ConnectionHandlers): Connection {
    const connection = new ClientConnection(this, from, to, handlers);
    this.#connections.add(connection);
    this.schedule.after(this.#delayUs(from, to), () => connection.arrive());
    return connection.dialerEnd;
  }

  /** Resets the connections of a process that has ended. */
  breakConnections(process: ProcessId): void {
    for (const connection of this.#connections) if (connection.isOf(process)) connection.break('connection reset');
  }

  /** Makes the current connections of the process drop all frames. Neither end is notified. */
  halfOpenConnections(process: ProcessId): void {
    for (const connection of this.#connections) if (connection.isOf(process)) connection.loseTouch();
  }

  // ---- for connections ----

  forget(connection: ClientConnection): void {
    this.#connections.delete(connection);
  }

  /**
   * The arrival time of a frame that is sent now. It is later than `notBeforeUs`, the arrival of the previous frame.
   */
  arrivalUs(from: ProcessId, to: ProcessId, notBeforeUs: number): number {
    return Math.max(notBeforeUs + 1, this.schedule.nowUs + this.#delayUs(from, to));
  }

  at(timeUs: number, run: () => void): void {
    this.schedule.after(timeUs - this.schedule.nowUs, run);
  }

  halfOpenUs(): number {
    return this.#random.int(...HALF_OPEN_US);
  }

  repetitionUs(): number {
    return this.#random.int(...REPETITION_US);
  }

  breaks(): boolean {
    if (!this.#random.chance(this.faults.clientReset)) return false;
    this.figures.resets += 1;
    return true;
  }

  repeats(): boolean {
    if (!this.#random.chance(this.faults.clientDuplication)) return false;
    this.figures.repeated += 1;
    return true;
  }

  noteDelivered(from: ProcessId, to: ProcessId, frame: Uint8Array, sentUs: number, fate: Fate): void {
    this.figures.delivered += 1;
    this.#trace.delivered(this.schedule.nowUs, from, to, frame);
    this.noteFate(from, to, frame, sentUs, fate);
  }

  noteFate(from: ProcessId, to: ProcessId, frame: Uint8Array, sentUs: number, fate: Fate): void {
    for (const watcher of this.#watchers) watcher(from, to, frame, sentUs, fate);
  }

  #delayUs(from: ProcessId, to: ProcessId): number {
    const extra = this.#slow.size === 0 ? 0 : (this.#slow.get(linkOf(from, to)) ?? 0);
    const delayUs = this.#random.int(...this.faults.delayUs) + extra;
    const lossy = this.#lossy.size === 0 ? undefined : this.#lossy.get(linkOf(from, to));
    const { nowUs } = this.schedule;
    return lossy === undefined ? delayUs : lossy.arrivalUs(nowUs + delayUs) - nowUs;
  }
}

function linkOf(from: ProcessId, to: ProcessId): number {
  return from * 65536 + to;
}
