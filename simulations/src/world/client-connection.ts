/**
 * A client connection: two ordered directions, which break together.
 *
 * A cut link drops all frames, and the two ends notice only later. A duplicated request arrives again much later on the
 * same connection, as if a middlebox had repeated it.
 */
import type { Connection, ConnectionHandlers, NodeIdentity } from '@kvorum/common';
import type { Acceptor, ConnectionNetwork, ProcessId } from './connection-network.ts';
import { processName } from './process-name.ts';

interface Host extends ConnectionNetwork {
  /** Drops a connection that has broken. */
  forget(connection: ClientConnection): void;
}

export class ClientConnection {
  readonly #network: Host;
  readonly #from: ProcessId;
  readonly #to: ProcessId;
  readonly #dialer: ConnectionHandlers;
  #server: ReturnType<Acceptor['accept']> | undefined;
  #broken = false;
  /** Whether the connection is half-open: it drops all frames, and its ends have not noticed yet. */
  #dead = false;
  /** The time at which the server notices that the connection is dead. */
  #deadUntilUs = 0;
  #toServerUs = 0;
  #toDialerUs = 0;
  /** The bytes that the server has sent and the client has not read yet. */
  #unreadBytes = 0;
  /** The unread frames that have reached the client. */
  readonly #inbox: { readonly frame: Uint8Array; readonly sentUs: number }[] = [];
  readonly dialerEnd: Connection & { identity?: NodeIdentity | undefined };

  constructor(network: Host, from: ProcessId, to: ProcessId, dialer: ConnectionHandlers) {
    this.#network = network;
    this.#from = from;
    this.#to = to;
    this.#dialer = dialer;
    this.dialerEnd = {
      remote: processName(to),
      send: (frame) => this.#transmit(from, to, frame, (sentUs) => this.#toServer(frame, sentUs)),
      backlogBytes: () => 0,
      close: (reason) => this.break(`closed: ${reason}`),
    };
  }

  /** Whether the connection drops all frames without its ends having noticed. */
  get isDead(): boolean {
    return this.#dead;
  }

  isOf(process: ProcessId): boolean {
    return this.#from === process || this.#to === process;
  }

  /** Delivers the request to connect to the server. */
  arrive(): void {
    if (this.#broken) return;
    const acceptor = this.#network.acceptorOf(this.#to);
    if (this.#isCut()) {
      this.loseTouch();
    } else if (acceptor === undefined) {
      this.break('connection refused');
    } else {
      const hash = this.#network.tokenHashes.get(this.#from);
      const connection: Connection = {
        remote: processName(this.#from),
        ...(hash !== undefined && { isEncrypted: true, credential: { type: 'token', hash } }),
        send: (frame) => this.#transmit(this.#to, this.#from, frame, (sentUs) => this.#toDialer(frame, sentUs)),
        backlogBytes: () => (this.#network.slowReaders.has(this.#from) ? this.#unreadBytes : 0),
        reportDelay: () => this.#reportProgress(true),
        close: (reason) => this.break(`closed: ${reason}`),
      };
      this.#server = acceptor.accept(connection, (identity) => {
        this.dialerEnd.identity = identity;
        this.#network.at(this.#network.arrivalUs(this.#to, this.#from, 0), () => {
          if (!this.#broken) this.#dialer.onOpen();
        });
      });
    }
  }

  break(reason: string): void {
    if (this.#broken) return;
    this.#broken = true;
    this.#network.forget(this);
    const arrivalUs = this.#network.arrivalUs(this.#from, this.#to, 0);
    this.#network.at(arrivalUs, () => this.#dialer.onClose(reason));
    // The close of a dead connection cannot reach the server, which notices only at its timeout.
    this.#network.at(this.#dead ? this.#deadUntilUs : arrivalUs, () => this.#server?.onClose());
  }

  /** Makes the connection half-open: it drops all frames, and its ends notice later. */
  loseTouch(): void {
    if (this.#dead) return;
    this.#dead = true;
    this.#deadUntilUs = this.#network.schedule.nowUs + this.#network.halfOpenUs();
    this.#network.at(this.#deadUntilUs, () => this.break('timed out'));
  }

  #transmit(from: ProcessId, to: ProcessId, frame: Uint8Array, send: (sentUs: number) => void): void {
    const sentUs = this.#network.schedule.nowUs;
    this.#network.transmit(from, to, {
      bytes: frame.length,
      isCancelled: () => this.#broken,
      onProgress: () => this.#reportProgress(false),
      onSent: () => send(sentUs),
    });
  }

  /** Tells the client that part of a reply has arrived, or that the server has acknowledged part of a request. */
  #reportProgress(isDelayed: boolean): void {
    this.#network.signal(this.#to, this.#from, () => {
      if (!this.#broken && !this.#dead && !this.#isCut()) this.#dialer.onProgress?.(isDelayed);
    });
  }

  #toServer(frame: Uint8Array, sentUs: number): void {
    if (this.#broken) return;
    this.#toServerUs = this.#network.arrivalUs(this.#from, this.#to, this.#toServerUs);
    const deliver = (fate: 'delivered' | 'repeated'): void => {
      if (!this.#carries(this.#from, this.#to, frame, sentUs, fate)) return;
      this.#server?.onFrame(frame);
      if (this.#network.breaks()) this.break('connection reset');
    };
    this.#network.at(this.#toServerUs, () => deliver('delivered'));
    if (!this.#network.repeats()) return;
    this.#network.at(this.#toServerUs + this.#network.repetitionUs(), () => deliver('repeated'));
  }

  #toDialer(frame: Uint8Array, sentUs: number): void {
    if (this.#broken) return;
    this.#toDialerUs = this.#network.arrivalUs(this.#to, this.#from, this.#toDialerUs);
    this.#unreadBytes += frame.length;
    this.#network.at(this.#toDialerUs, () => {
      this.#inbox.push({ frame, sentUs });
      if (this.#inbox.length === 1) this.#readNext();
    });
  }

  /** Delivers the waiting frames without further delay, once the client no longer reads slowly. */
  hurry(): void {
    if (this.#inbox.length > 0) this.#network.at(this.#network.schedule.nowUs, () => this.#read());
  }

  #readNext(): void {
    const readUs = this.#network.slowReaders.get(this.#from);
    if (readUs === undefined) {
      this.#read();
      return;
    }
    const { slowestReads } = this.#network;
    slowestReads.set(this.#from, Math.max(readUs, slowestReads.get(this.#from) ?? 0));
    this.#network.at(this.#network.schedule.nowUs + readUs, () => this.#read());
  }

  #read(): void {
    const next = this.#inbox.shift();
    if (next === undefined) return;
    const { frame, sentUs } = next;
    this.#unreadBytes -= frame.length;
    if (this.#carries(this.#to, this.#from, frame, sentUs, 'delivered')) {
      this.#dialer.onFrame(frame);
      if (this.#network.breaks()) this.break('connection reset');
    }
    if (this.#inbox.length > 0) this.#readNext();
  }

  #carries(from: ProcessId, to: ProcessId, frame: Uint8Array, sentUs: number, fate: 'delivered' | 'repeated'): boolean {
    if (this.#broken) return false;
    if (this.#isCut()) this.loseTouch();
    if (this.#dead) {
      this.#network.noteFate(from, to, frame, sentUs, 'cut');
      return false;
    }
    this.#network.noteDelivered(from, to, frame, sentUs, fate);
    return true;
  }

  #isCut(): boolean {
    return this.#network.isCut(this.#from, this.#to) || this.#network.isCut(this.#to, this.#from);
  }
}
