/**
 * The content of heartbeats: what this node reports to its peers, and which peers were available in the last round.
 * heartbeats.ts times the rounds and runs the failure detector.
 *
 * State: the replies of the last round, the peers that this node reports as reachable, and the number of its last
 * heartbeat.
 * Invariants: heartbeat numbers only grow; a node that cannot lead reports no reachable peers, so that no peer
 * transfers leadership to it or relies on it for a replacement.
 */
import type { GroupId, Layout, NodeId, Settings } from '@kvorum/common';
import type { Reconciliation } from '../../layout/reconcile.ts';
import type { PeerMessage } from '../../messages/peer-protocol.ts';
import type { GroupReplica } from '../../replication/group-replica.ts';
import type { GroupHeartbeat } from '../../messages/heartbeat-protocol.ts';
import type { Heartbeats } from './heartbeats.ts';
import type { Verdict } from './peer-health.ts';
import { judgePeer } from './peer-health.ts';

type HeartbeatReply = Extract<PeerMessage, { type: 'heartbeat-reply' }>;
export type HeartbeatReplies = ReadonlyMap<NodeId, HeartbeatReply>;

interface LivenessOptions {
  readonly self: NodeId;
  readonly incarnation: number;
  readonly settings: Settings;
  onAlone(): void;
}

export interface LivenessHost {
  readonly heartbeats: Heartbeats;
  readonly replicas: ReadonlyMap<GroupId, GroupReplica>;
  isDiskSlow(): boolean;
  layout(): Layout;
  send(to: NodeId, message: PeerMessage): void;
}

/** The round number of a heartbeat that no peer asked for. */
const UNSOLICITED = 0;

export class PeerLiveness {
  readonly #options: LivenessOptions;
  readonly #host: LivenessHost;
  #replies: HeartbeatReplies = new Map();
  #delayed: ReadonlySet<NodeId> = new Set();
  #reachable: readonly NodeId[] = [];
  /** The nodes that share a group with this one. */
  #groupPeers: readonly NodeId[] = [];
  /** The groups of the last reply to each peer, until a replica changes. */
  readonly #sharedGroups = new Map<NodeId, readonly GroupHeartbeat[]>();
  #heartbeatNumber = 0;
  /** Consecutive rounds without any reply. */
  #roundsAlone = 0;

  constructor(options: LivenessOptions, host: LivenessHost) {
    this.#options = options;
    this.#host = host;
  }

  /** The verdict on a peer, or on this node as it reports itself. */
  verdictOf(node: NodeId, nowMs: number): Verdict {
    if (node !== this.#options.self) return judgePeer(this.#host.heartbeats.healthOf(node), nowMs);
    const mustStepDown = this.#host.isDiskSlow();
    return { isAlive: true, mayLead: !mustStepDown && this.#reachable.length > 0, mustStepDown };
  }

  /** Whether the node is this one, or has answered a heartbeat and is not suspected. */
  answers(node: NodeId): boolean {
    const { heartbeats } = this.#host;
    return node === this.#options.self || (heartbeats.incarnationOf(node) > 0 && !heartbeats.suspects.has(node));
  }

  get groupPeers(): readonly NodeId[] {
    return this.#groupPeers;
  }

  /** The peers whose replies waited behind bulk data in the last round. */
  get delayed(): ReadonlySet<NodeId> {
    return this.#delayed;
  }

  /** Whether the peer replied in the last round and is able to lead. The reply of a delayed peer may be old. */
  isAvailable(peer: NodeId): boolean {
    const reply = this.#replies.get(peer);
    return reply !== undefined && reply.reaches.length > 0 && !this.#delayed.has(peer);
  }

  /** Whether a majority of the members, this node included, have answered and are not delayed. */
  hasPromptMajority(members: readonly NodeId[], answers: ReadonlyMap<NodeId, unknown>): boolean {
    const prompt = members.filter((member) => answers.has(member) && !this.#delayed.has(member));
    return 2 * (prompt.length + 1) > members.length;
  }

  /** Group peers are probed in every round, the other nodes in rotation. */
  setPeers({ peers, partners }: Pick<Reconciliation, 'peers' | 'partners'>): void {
    const { self } = this.#options;
    const others = peers.map(({ id }) => id).filter((id) => !partners.includes(id));
    this.#groupPeers = partners;
    // Each node starts its rotation after its own id, which spreads the probes.
    const distant = [...others.filter((id) => id > self), ...others.filter((id) => id < self)];
    this.#host.heartbeats.setPeers(partners, distant);
  }

  /** Reports this node as unable to lead, without waiting for the end of the round. */
  withdraw(): void {
    this.#reachable = [];
  }

  onRound(replies: HeartbeatReplies, canLead: boolean): void {
    const { self, settings } = this.#options;
    this.#replies = replies;
    this.#delayed = this.#host.heartbeats.peersWith(({ backlog }) => backlog.isDelayed);
    if (canLead && replies.size > 0) this.#reachable = [self, ...this.#groupPeers.filter((id) => replies.has(id))];
    else this.#reachable = [];
    const isAlone = replies.size === 0 && this.#host.layout().nodes.length !== 1;
    this.#roundsAlone = isAlone ? this.#roundsAlone + 1 : 0;
    if (this.#roundsAlone === settings.timings.aloneRoundsMax) this.#options.onAlone();
  }

  onRequest(from: NodeId, round: number): void {
    let groups = this.#sharedGroups.get(from);
    if (groups === undefined) {
      const sharedReplicas = [...this.#host.replicas.values()].filter(({ hosts }) => hosts.includes(from));
      groups = heartbeatsOf(sharedReplicas);
      this.#sharedGroups.set(from, groups);
    }
    this.#host.send(from, this.#nextHeartbeat(round, groups));
  }

  /** A replica was opened, assigned, stepped or closed, so the next replies may differ from the last. */
  onReplicaChanged(): void {
    if (this.#sharedGroups.size > 0) this.#sharedGroups.clear();
  }

  onReply(from: NodeId, reply: HeartbeatReply): void {
    this.#host.heartbeats.onReply(from, reply);
    if (reply.round !== UNSOLICITED) return;
    for (const { group, body } of reply.groups) {
      this.#host.replicas.get(group)?.input({ type: 'heartbeat-news', from, body });
    }
  }

  /** Sends the group's changed election state to its members, so that an election need not wait for the next round. */
  broadcast(group: GroupId): void {
    const replica = this.#host.replicas.get(group);
    if (replica === undefined) return;
    const groups = heartbeatsOf([replica]);
    for (const member of replica.hosts) {
      if (member !== this.#options.self) this.#host.send(member, this.#nextHeartbeat(UNSOLICITED, groups));
    }
  }

  /** Keeps all nodes in a grace period. The node calls it repeatedly while it works on a large request. */
  announceLargeRequest(): void {
    const isAnnouncementDue = this.#host.heartbeats.grace.onOwnWork();
    if (!isAnnouncementDue) return;
    for (const { id } of this.#host.layout().nodes) {
      if (id !== this.#options.self) this.#host.send(id, { type: 'large-request' });
    }
  }

  #nextHeartbeat(round: number, groups: readonly GroupHeartbeat[]): HeartbeatReply {
    this.#heartbeatNumber += 1;
    const { incarnation } = this.#options;
    const number = this.#heartbeatNumber;
    const { epoch } = this.#host.layout();
    return { type: 'heartbeat-reply', round, incarnation, number, epoch, reaches: this.#reachable, groups };
  }
}

function heartbeatsOf(replicas: readonly GroupReplica[]): GroupHeartbeat[] {
  const groups: GroupHeartbeat[] = [];
  for (const replica of replicas) {
    const body = replica.heartbeat();
    if (body !== undefined) groups.push({ group: replica.group, body });
  }
  return groups;
}
