/**
 * Decides which process speaks for a peer. Two processes claim the same node id when a data directory was copied.
 *
 * 1. A second process is refused while the first one answers a ping.
 * 2. A process that another one has superseded is refused from then on. That fences the old process after a move.
 *
 * A refused process is told so by the close code, and stops.
 */
import type { Address, NodeId } from '@kvorum/common';
import { formatAddress, nodeName } from '@kvorum/common';
import { WebSocket } from 'ws';
import type { PeerIdentity } from './peer-handshake.ts';

/** Close codes from 4000 on belong to the application (RFC 6455, section 7.4.2). */
export const DUPLICATE_NODE = 4409;

const PING = 'claim';
const SUPERSEDED_MAX = 16;
const CLOSE_REASON_BYTES_MAX = 123;

export class PeerClaims {
  readonly #node: NodeId;
  readonly #answerMsMax: number;
  /** The process that was admitted last. */
  #holder: { readonly peer: PeerIdentity; readonly socket: WebSocket } | undefined;
  /** The run id of the process that sent frames last, and the run ids of the processes that it superseded. */
  #activeRun: string | undefined;
  #superseded: readonly string[] = [];
  /** The timeouts of the pings in flight. */
  readonly #timers = new Set<NodeJS.Timeout>();

  constructor(node: NodeId, answerMsMax: number) {
    this.#node = node;
    this.#answerMsMax = answerMsMax;
  }

  /** The address that the connected process advertises. */
  get address(): Address | undefined {
    return this.#holder?.socket.readyState === WebSocket.OPEN ? this.#holder.peer.address : undefined;
  }

  /**
   * Extends the ping timeouts: bulk data is moving over the holder's link, and a ping or its pong may be queued behind
   * it.
   */
  onProgress(): void {
    for (const timer of this.#timers) timer.refresh();
  }

  isHeldBy(peer: PeerIdentity): boolean {
    return this.#holder?.peer.run === peer.run;
  }

  /** Calls back with the reason to refuse the claimant, or with undefined to admit it. Its frames wait until then. */
  judge(peer: PeerIdentity, socket: WebSocket, done: (refusal: string | undefined) => void): void {
    const holder = this.#holder;
    if (holder === undefined) return done(undefined);
    const where = `${nodeName(this.#node)} at ${formatAddress(holder.peer.address)}`;
    if (this.#superseded.includes(peer.run)) return done(`it was superseded by ${where}`);
    if (holder.socket.readyState !== WebSocket.OPEN || this.isHeldBy(peer)) return done(undefined);
    socket.pause();
    ping(holder.socket, this.#answerMsMax, this.#timers, (isAlive) => {
      socket.resume();
      if (isAlive) done(`${where} still answers`);
      else if (this.#holder === holder) done(undefined);
      else this.judge(peer, socket, done);
    });
  }

  hold(peer: PeerIdentity, socket: WebSocket): void {
    this.#holder = { peer, socket };
    // A handshake alone may be the delayed last one of a process that has ended.
    socket.once('message', () => {
      if (this.#activeRun !== undefined && this.#activeRun !== peer.run)
        this.#superseded = [...this.#superseded, this.#activeRun].slice(-SUPERSEDED_MAX);
      this.#activeRun = peer.run;
    });
  }
}

export function refuseDuplicate(socket: WebSocket, reason: string): void {
  socket.close(DUPLICATE_NODE, Buffer.from(reason).subarray(0, CLOSE_REASON_BYTES_MAX));
}

/**
 * Only the pong to this ping counts: frames and receipts may have been waiting in a buffer since their sender ended.
 */
function ping(
  socket: WebSocket,
  timeoutMs: number,
  timers: Set<NodeJS.Timeout>,
  done: (isAlive: boolean) => void,
): void {
  let isSettled = false;
  const settle = (isAlive: boolean): void => {
    if (isSettled) return;
    isSettled = true;
    clearTimeout(timer);
    timers.delete(timer);
    socket.off('pong', onPong).off('close', onSilence);
    done(isAlive);
  };
  const onPong = (payload: Buffer): void => {
    if (payload.toString() === PING) settle(true);
  };
  const onSilence = (): void => settle(false);
  // A pong that arrived while this process was busy is read first.
  const timer = setTimeout(() => setImmediate(onSilence), timeoutMs).unref();
  timers.add(timer);
  socket.on('pong', onPong).on('close', onSilence).ping(PING);
}
