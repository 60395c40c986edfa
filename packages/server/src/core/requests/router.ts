/**
 * Routes a valid request to the replica that serves it. If that replica is on another node, the router forwards the
 * request or redirects the client.
 *
 * State: none of its own; see `Forwarder` and `FollowerReads`. Invariant: each request is answered once, and never
 * dropped silently.
 */
import type { GroupReply, GroupRequest, LocalRead, NodeId, OperationType } from '@kvorum/common';
import { isLayoutRead } from '../layout/replicated-layout.ts';
import type { PeerMessage } from '../messages/peer-protocol.ts';
import type { Waiter } from '../replication/group-replica.ts';
import { soleCommand } from '../messages/sole-command.ts';
import { notLeader } from '../messages/replies.ts';
import { FollowerReads } from './follower-reads.ts';
import { Forwarder } from './forwarder.ts';
import type { RouterHost } from './router-host.ts';
import { capClaimedRevision, RequestValidator } from './validation.ts';

export type { ElsewhereReason, RouterHost } from './router-host.ts';

export class Router {
  readonly #host: RouterHost;
  readonly #validator: RequestValidator;
  readonly #forwarder: Forwarder;
  readonly #followerReads: FollowerReads;

  constructor(host: RouterHost) {
    this.#host = host;
    this.#validator = new RequestValidator(host);
    this.#forwarder = new Forwarder(host);
    this.#followerReads = new FollowerReads(host, (request, waiter) => this.submitInternal(request, waiter));
  }

  /** Serves a client's request. Unless `forward` is set, a request for another node is answered with a redirect. */
  submit(request: GroupRequest, forward: boolean, waiter: Waiter): void {
    const { clock, settings } = this.#host;
    const checked = this.#validator.check(request);
    if (typeof checked === 'object') waiter.reply(checked);
    else this.#route(capClaimedRevision(request, clock), checked, forward ? 0 : settings.limits.forwardHopsMax, waiter);
  }

  /** Serves a request of the node itself, without validation. */
  submitInternal(request: GroupRequest, waiter: Waiter): void {
    this.#route(request, request.type === 'execute' ? soleCommand(request)?.type : undefined, 0, waiter);
  }

  /**
   * Serves a read from this node's replica, even if that replica trails its leader. The reply therefore shows what this
   * node has applied. A node without a voting replica answers with a redirect. @internal
   */
  readOwnReplica(request: LocalRead, waiter: Waiter): void {
    const invalid = this.check(request);
    const replica = this.#host.replica(request.group);
    if (invalid !== undefined) waiter.reply(invalid);
    else if (replica?.hasState !== true || !replica.isVoter) this.submit(request, false, waiter);
    else this.#followerReads.serve(request, replica.applied.revision, waiter);
  }

  /** Returns the refusal of an invalid request. @internal */
  check(request: GroupRequest): GroupReply | undefined {
    const checked = this.#validator.check(request);
    return typeof checked === 'object' ? checked : undefined;
  }

  /** Forwards a request to the given node, even if it does not lead the group. @internal */
  forwardTo(node: NodeId, request: GroupRequest, waiter: Waiter): void {
    this.#forwarder.forward(node, request, 0, waiter);
  }

  /** Serves a request that a peer forwarded. */
  onForward(from: NodeId, message: Extract<PeerMessage, { type: 'forward' }>): void {
    const waiter = this.#forwarder.accept(from, message);
    if (waiter === undefined) return;
    const { request, hops } = message;
    const isMetadata =
      this.#host.isLayoutChange(request) || isLayoutRead(request) || this.#host.mayUseTokenTable(from, request);
    const checked = isMetadata ? undefined : this.#validator.checkForwarded(request);
    if (typeof checked === 'object') waiter.reply(checked);
    else if (request.type === 'read' && request.snapshot !== undefined) this.#host.readPin(from, request, waiter);
    else this.#route(request, checked, hops, waiter);
  }

  /** Delivers the reply to a request that this node forwarded. */
  onForwarded(from: NodeId, message: Extract<PeerMessage, { type: 'forwarded' }>): void {
    this.#forwarder.onReply(from, message);
  }

  /** Times out forwarded requests. */
  onHeartbeatRound(): void {
    this.#forwarder.onHeartbeatRound();
  }

  /** Fails the forwarded requests that are still in flight. */
  close(): void {
    this.#forwarder.close();
  }

  #route(request: GroupRequest, type: OperationType | undefined, hops: number, waiter: Waiter): void {
    const replica = this.#host.replica(request.group);
    if (request.type === 'local-read' && replica?.hasState === true && replica.isVoter) {
      if (this.#host.trailsLeader?.(request.group) === true) this.forwardTo(replica.leader, request, waiter);
      else this.#followerReads.serve(request, replica.applied.revision, waiter);
      return;
    }
    // A candidate accepts requests too: waiting for its election is faster than a round of redirects.
    if (replica !== undefined && (replica.serves || replica.leader === this.#host.self))
      return this.#host.admit(replica, request, waiter, type);
    const reason = replica?.isVoter === true ? 'not-leader' : 'not-member';
    const known = replica?.leader ?? 0;
    const leader = reason === 'not-member' && known === 0 ? this.#forwarder.likelyLeader(request.group) : known;
    const target = this.#forwarder.nextHop(request, hops, leader);
    if (target === 0) {
      this.#host.onRedirect(reason);
      waiter.reply(notLeader(request.group, leader));
    } else {
      this.#host.onForward(reason, target);
      this.#forwarder.forward(target, request, hops, waiter);
    }
  }
}
