/**
 * Both ends of forwarding a request between nodes. The sender tracks each request until its reply arrives or it times
 * out. The receiver drops duplicates of writes.
 *
 * State: the requests in flight to peers, and the ids of recently received writes. Invariants: each forwarded request
 * is answered once; a write whose reply is lost is answered with `outcome-unknown`; a request makes at most
 * `forwardHopsMax` hops; only the incarnation that a request was addressed to accepts it, so a restart cannot let a
 * duplicate through.
 */
import type { GroupId, GroupReply, GroupRequest, NodeId } from '@kvorum/common';
import { isRead, nodeName } from '@kvorum/common';
import { supports } from '@kvorum/common/internal';
import { extended } from '../extended.ts';
import { mark } from '../marks.ts';
import type { PeerMessage } from '../peer-protocol.ts';
import { noAnswer } from '../replies.ts';
import type { Waiter } from '../replication/group-replica.ts';
import type { RouterHost } from './router-host.ts';

interface InFlight {
  readonly waiter: Waiter;
  readonly to: NodeId;
  /** The incarnation of `to` that the request was addressed to. */
  readonly incarnation: number;
  readonly isRead: boolean;
  /** Heartbeat rounds until the request times out. */
  roundsLeft: number;
}

/** Each incarnation has its own range of ids, so that a late reply never matches a request sent after a restart. */
const FORWARDS_PER_INCARNATION = 2 ** 28;

export class Forwarder {
  readonly #host: RouterHost;
  readonly #inFlight = new Map<number, InFlight>();
  #lastId: number;
  /** The sender and id of each write received in the current and the previous period of `forwardMemoryRounds`. */
  #received = new Set<string>();
  #receivedBefore = new Set<string>();
  #rounds = 0;

  constructor(host: RouterHost) {
    this.#host = host;
    this.#lastId = host.incarnation * FORWARDS_PER_INCARNATION;
  }

  /** Returns the reachable member that is most preferred as leader, or 0. */
  likelyLeader(group: GroupId): NodeId {
    return this.#members(group).find((member) => this.#isReachable(member)) ?? 0;
  }

  /**
   * Returns the leader if it is reachable, or else a member that may reach it. Returns 0 if there is neither, or no hop
   * is left.
   */
  nextHop(request: GroupRequest, hops: number, leader: NodeId): NodeId {
    if (hops >= this.#host.settings.limits.forwardHopsMax) return 0;
    if (leader !== 0 && this.#isReachable(leader)) return leader;
    return this.likelyLeader(request.group);
  }

  /** Forwards a request that has made `hops` hops so far. */
  forward(to: NodeId, request: GroupRequest, hops: number, waiter: Waiter): void {
    this.#lastId += 1;
    const id = this.#lastId;
    const incarnation = this.#host.incarnationOf(to);
    const roundsLeft = this.#host.settings.timings.forwardRoundsMax;
    this.#inFlight.set(id, { waiter, to, incarnation, isRead: isRead(request), roundsLeft });
    waiter.budget?.onForwarded?.();
    // A message names either the reader or the principal.
    const reader =
      isRead(request) && supports(this.#host.layout(), 'forwardedReaders') ? waiter.budget?.reader : undefined;
    this.#host.send(to, { type: 'forward', id, incarnation, hops: hops + 1, request, reader });
  }

  /**
   * Accepts a peer's request and returns the waiter that sends its reply back. Returns undefined if it must not be
   * served.
   */
  accept(from: NodeId, message: Extract<PeerMessage, { type: 'forward' }>): Waiter | undefined {
    const reply = (answer: GroupReply): void => {
      this.#host.send(from, { type: 'forwarded', id: message.id, reply: answer });
    };
    if (message.incarnation !== this.#host.incarnation) {
      mark('forwarded-to-earlier-incarnation');
      // The earlier incarnation may have executed another copy.
      reply(
        noAnswer(isRead(message.request), `${nodeName(this.#host.self)} restarted while the request was in flight`),
      );
      return undefined;
    }
    // Serving a read twice is harmless, and reads are too frequent to remember: each bounded read may query the
    // revision.
    if (!isRead(message.request)) {
      const name = `${from}/${message.id}`;
      if (this.#received.has(name) || this.#receivedBefore.has(name)) {
        mark('forwarded-twice');
        return undefined;
      }
      this.#received.add(name);
    }
    const { reader, request } = message;
    // Writes wait for a survey of the quotas, so the replies to clients must not crowd it out.
    if (request.type === 'read' && request.query.type === 'quota-use' && reader === undefined) return { reply };
    const budget = this.#host.readBudgetOf(from);
    return { reply, budget: reader === undefined ? budget : extended(budget, { reader }) };
  }

  onReply(from: NodeId, message: Extract<PeerMessage, { type: 'forwarded' }>): void {
    const request = this.#inFlight.get(message.id);
    if (request === undefined || request.to !== from) return;
    this.#inFlight.delete(message.id);
    request.waiter.reply(message.reply);
  }

  /** Fails the requests that have timed out, or whose target is suspected or has restarted. */
  onHeartbeatRound(): void {
    this.#rounds += 1;
    if (this.#rounds % this.#host.settings.timings.forwardMemoryRounds === 0) {
      this.#receivedBefore = this.#received;
      this.#received = new Set();
    }
    for (const [id, request] of this.#inFlight) {
      if (this.#host.isDelayed(request.to)) this.#host.onDelayed();
      else request.roundsLeft -= 1;
      const restarted = this.#host.incarnationOf(request.to) !== request.incarnation;
      if (request.roundsLeft > 0 && this.#host.isAlive(request.to) && !restarted) continue;
      mark('forward-given-up');
      this.#inFlight.delete(id);
      const message = `${nodeName(request.to)} did not answer a forwarded request`;
      request.waiter.reply(noAnswer(request.isRead, message));
    }
  }

  /** Fails all requests in flight. */
  close(): void {
    for (const request of this.#inFlight.values()) {
      request.waiter.reply(
        noAnswer(request.isRead, `${nodeName(this.#host.self)} closed its replicas while the request was in flight`),
      );
    }
    this.#inFlight.clear();
  }

  #isReachable(member: NodeId): boolean {
    return member !== this.#host.self && this.#host.isAlive(member) && this.#host.incarnationOf(member) > 0;
  }

  #members(group: GroupId): readonly NodeId[] {
    return this.#host.layout().groups[group]?.members ?? [];
  }
}
