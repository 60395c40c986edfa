/**
 * Both ends of forwarding a request between nodes. The sender tracks each request until its reply arrives or it times
 * out. The receiver drops duplicates of writes.
 *
 * State: the requests in flight to peers, those whose late reply is wanted, and the ids of recently received writes.
 * Invariants: each forwarded request is answered once; a write whose reply is lost is answered with `outcome-unknown`,
 * and only such a write gets a late reply; a request makes at most `forwardHopsMax` hops; only the incarnation that a
 * request was addressed to accepts it, so a restart cannot let a duplicate through.
 */
import type { GroupId, GroupReply, GroupRequest, NodeId } from '@kvorum/common';
import { isRead, nodeName } from '@kvorum/common';
import { extended } from '@kvorum/common/internal';
import { mark } from '../support/marks.ts';
import type { PeerMessage } from '../messages/peer-protocol.ts';
import { noAnswer } from '../messages/replies.ts';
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

/** A write that has been answered with `outcome-unknown`, and that its target may still execute. */
interface Overdue {
  readonly onLateReply: Waiter['reply'];
  readonly to: NodeId;
  /** The heartbeat round in which the write is forgotten. */
  readonly lastRound: number;
}

/** Each incarnation has its own range of ids, so that a late reply never matches a request sent after a restart. */
const FORWARDS_PER_INCARNATION = 2 ** 28;

export class Forwarder {
  readonly #host: RouterHost;
  readonly #inFlight = new Map<number, InFlight>();
  readonly #overdue = new Map<number, Overdue>();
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
    const reader = isRead(request) ? waiter.budget?.reader : undefined;
    this.#host.send(to, { type: 'forward', id, incarnation, hops: hops + 1, request, reader });
  }

  /**
   * Accepts a peer's request and returns the waiter that sends its reply back. Returns undefined if it must not be
   * served.
   */
  accept(from: NodeId, message: Extract<PeerMessage, { type: 'forward' }>): Waiter | undefined {
    // The closure may outlive the request, so it must not retain the message.
    const { id } = message;
    const reply = (answer: GroupReply): void => {
      this.#host.send(from, { type: 'forwarded', id, reply: answer });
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
    // If a node's own command times out at the next hop, that node may want the late reply.
    if (request.type === 'execute' && request.session === 0) return { reply, budget, onLateReply: reply };
    return { reply, budget: reader === undefined ? budget : extended(budget, { reader }) };
  }

  onReply(from: NodeId, message: Extract<PeerMessage, { type: 'forwarded' }>): void {
    const { id, reply } = message;
    const request = this.#inFlight.get(id);
    if (request === undefined) return this.#onLateReply(from, id, reply);
    if (request.to !== from) return;
    this.#inFlight.delete(id);
    if (isUnknown(reply)) this.#awaitLateReply(id, request);
    request.waiter.reply(reply);
  }

  #awaitLateReply(id: number, { waiter: { onLateReply }, to }: InFlight): void {
    if (onLateReply === undefined) return;
    const lastRound = this.#rounds + this.#host.settings.timings.forwardMemoryRounds;
    this.#overdue.set(id, { onLateReply, to, lastRound });
  }

  #onLateReply(from: NodeId, id: number, reply: GroupReply): void {
    const overdue = this.#overdue.get(id);
    if (overdue?.to !== from) return;
    // The next hop has timed out too, and passes on the real reply when it comes.
    if (isUnknown(reply)) return;
    this.#overdue.delete(id);
    overdue.onLateReply(reply);
  }

  /** Fails the requests that have timed out, or whose target is suspected or has restarted. */
  onHeartbeatRound(): void {
    this.#rounds += 1;
    if (this.#rounds % this.#host.settings.timings.forwardMemoryRounds === 0) {
      this.#receivedBefore = this.#received;
      this.#received = new Set();
    }
    for (const [id, { lastRound }] of this.#overdue) {
      if (this.#rounds >= lastRound) this.#overdue.delete(id);
    }
    for (const [id, request] of this.#inFlight) {
      if (this.#host.isDelayed(request.to)) this.#host.onDelayed();
      else request.roundsLeft -= 1;
      const restarted = this.#host.incarnationOf(request.to) !== request.incarnation;
      if (request.roundsLeft > 0 && this.#host.isAlive(request.to) && !restarted) continue;
      mark('forward-given-up');
      this.#inFlight.delete(id);
      // A suspected node gets no retries, so none can queue there behind this request.
      if (request.roundsLeft === 0) this.#awaitLateReply(id, request);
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

function isUnknown(reply: GroupReply): boolean {
  return reply.type === 'refused' && reply.code === 'outcome-unknown';
}
