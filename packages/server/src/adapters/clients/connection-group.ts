/**
 * The connections that have one origin, and their traffic.
 *
 * State: the members, and the totals of the last few samples. The totals include closed connections, so a client that
 * opens a connection per request has rates too.
 */
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { ClientAccount, ClientGroup, Holder, SharedResource } from '@kvorum/common/internal';
import type { Claim, Origin } from './origin.ts';

/** The number of samples that rates are averaged over. */
const SAMPLES_MAX = 5;
export const SAMPLE_MS = 1000;

interface Traffic {
  requests: number;
  received: number;
  sent: number;
}

/** The sockets of a connection. `accepted` is the TCP socket. `stream` is the same, or the TLS socket on it. */
export interface Sockets {
  readonly accepted: Duplex;
  readonly stream: Socket;
}

export class ClientConnection implements ClientAccount {
  readonly sockets: Sockets;
  readonly openedMs: number;
  /**
   * The client's claim. It and the next field change when an HTTP or Redis connection presents another token or name.
   */
  claim: Claim;
  group: ConnectionGroup;
  requests = 0;
  watches = 0;
  heldBytes = 0;
  meters: ClientAccount['meters'];
  /** The time of the last sample that found a new request. */
  usedMs: number;
  /** The traffic that groups have counted already. */
  counted: Traffic = { requests: 0, received: 0, sent: 0 };
  /** Tells the client why it is about to be disconnected, if its protocol allows that. */
  explain: ((reason: string) => void) | undefined;

  readonly onTraffic: ClientAccount['onTraffic'];

  constructor(
    sockets: Sockets,
    claim: Claim,
    group: ConnectionGroup,
    nowMs: number,
    onTraffic: ClientAccount['onTraffic'],
  ) {
    this.onTraffic = onTraffic;
    this.sockets = sockets;
    this.claim = claim;
    this.group = group;
    this.openedMs = nowMs;
    this.usedMs = nowMs;
  }

  get holder(): Holder {
    return this.group.origin.holder;
  }

  get bufferedBytes(): number {
    let bytes = this.heldBytes + this.sockets.stream.writableLength;
    for (const meter of this.meters ?? []) bytes += meter();
    return bytes;
  }

  onRefused(resource: SharedResource): void {
    this.group.onRefused(resource);
  }
}

export class ConnectionGroup {
  readonly origin: Origin;
  readonly onRefused: (resource: SharedResource) => void;
  readonly members = new Set<ClientConnection>();
  readonly #total: Traffic = { requests: 0, received: 0, sent: 0 };
  /** Oldest first. */
  readonly #samples: (Traffic & { readonly atMs: number })[];

  constructor(origin: Origin, nowMs: number, onRefused: (resource: SharedResource) => void) {
    this.origin = origin;
    this.onRefused = onRefused;
    this.#samples = [{ ...this.#total, atMs: nowMs }];
  }

  /** Whether the group has neither members nor recent traffic. */
  get isGone(): boolean {
    return this.members.size === 0 && this.#samples[0]?.received === this.#total.received;
  }

  remove(member: ClientConnection, nowMs: number): void {
    this.#count(member, nowMs);
    this.members.delete(member);
  }

  sample(nowMs: number): void {
    for (const member of this.members) this.#count(member, nowMs);
    if (this.#samples.push({ ...this.#total, atMs: nowMs }) > SAMPLES_MAX) this.#samples.shift();
  }

  describe(nowMs: number): ClientGroup {
    let [ageMs, watches, bufferedBytes] = [0, 0, 0];
    for (const member of this.members) {
      this.#count(member, nowMs);
      ageMs = Math.max(ageMs, Math.round(nowMs - member.openedMs));
      watches += member.watches;
      bufferedBytes += member.bufferedBytes;
    }
    const { token, address, via, name, protocol } = this.origin;
    const since = this.#samples[0] as Traffic & { atMs: number };
    const seconds = Math.max(nowMs - since.atMs, SAMPLE_MS) / 1000;
    const rateOf = (what: keyof Traffic): number => Number(((this.#total[what] - since[what]) / seconds).toFixed(1));
    return {
      token,
      address,
      via,
      name,
      protocol,
      connections: this.members.size,
      ageMs,
      requestsPerSecond: rateOf('requests'),
      receivedBytesPerSecond: rateOf('received'),
      sentBytesPerSecond: rateOf('sent'),
      watches,
      bufferedBytes,
    };
  }

  #count(member: ClientConnection, nowMs: number): void {
    const { requests, counted, sockets } = member;
    const { bytesRead: received, bytesWritten } = sockets.stream;
    // A socket that is destroyed forgets the bytes that it had queued.
    const sent = Math.max(bytesWritten, counted.sent);
    // A relay does not parse the frames that it forwards, so its use is measured in bytes.
    if (this.origin.protocol === 'relay' ? received > counted.received : requests > counted.requests)
      member.usedMs = nowMs;
    this.#total.requests += requests - counted.requests;
    this.#total.received += received - counted.received;
    this.#total.sent += sent - counted.sent;
    member.counted = { requests, received, sent };
  }
}
