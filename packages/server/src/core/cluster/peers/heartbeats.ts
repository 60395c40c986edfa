/**
 * The heartbeat rounds of a node. Drives the failure detector from the clock, keeps the record of each peer's health
 * (peer-health.ts), and delivers each round's replies to the groups.
 */
import type { Clock, GroupId, Logger, NodeId, Random, Timings } from '@kvorum/common';
import { nodeName } from '@kvorum/common';
import { roundTripMsMax } from '@kvorum/common/internal';
import { FailureDetector } from '@kvorum/consensus';
import { mark } from '../../support/marks.ts';
import type { PeerMessage } from '../../messages/peer-protocol.ts';
import { GracePeriod } from './grace-period.ts';
import { LateReplies } from './late-replies.ts';
import { PeerHealth, updateProbation } from './peer-health.ts';

type HeartbeatReply = Extract<PeerMessage, { type: 'heartbeat-reply' }>;

/** The delay of an extra election round after a peer has stopped or returned, as a fraction of a heartbeat round. */
const SHORT_ROUND = 0.25;

export interface HeartbeatHost {
  send(to: NodeId, message: PeerMessage): void;
  /** Called when a heartbeat round ends. `answers` holds the replies of the peers that answered in time. */
  onHeartbeatRound(answers: ReadonlyMap<NodeId, HeartbeatReply>): void;
  onSuspected?(peer: NodeId): void;
  /** Reports the round-trip time of a heartbeat. */
  onRoundTrip?(ms: number): void;
}

export class Heartbeats {
  /** @internal */
  readonly grace: GracePeriod;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #host: HeartbeatHost;
  readonly #detector: FailureDetector;
  readonly #lateReplies: LateReplies;
  readonly #peers = new Map<NodeId, PeerHealth>();
  readonly #timings: Timings;
  /** The number of the current round. */
  #round = 0;
  #roundStartedMs = 0;
  #roundMs = 0;
  #isEarlyReportScheduled = false;
  #stopped = false;

  constructor(clock: Clock, logger: Logger, peers: readonly NodeId[], host: HeartbeatHost, timings: Timings) {
    this.#clock = clock;
    this.#logger = logger;
    this.#host = host;
    this.#timings = timings;
    const { heartbeatRoundMs, electionTimeoutMs, suspicionStepMs, calmRounds } = timings;
    this.grace = new GracePeriod(clock, timings);
    this.#lateReplies = new LateReplies(timings);
    this.#detector = new FailureDetector(peers, {
      delayMs: heartbeatRoundMs,
      delayStepMs: suspicionStepMs,
      delayMsMax: roundTripMsMax(timings),
      calmRounds,
      timeoutMs: electionTimeoutMs,
    });
  }

  get suspects(): ReadonlySet<NodeId> {
    return this.#detector.suspects;
  }

  /** The peer's record, which is created at its first use. @internal */
  healthOf(peer: NodeId): PeerHealth {
    let health = this.#peers.get(peer);
    if (health === undefined) {
      health = new PeerHealth(this.#timings);
      health.backlog.startRound(this.#round);
      this.#peers.set(peer, health);
    }
    return health;
  }

  /** The peers whose records meet a condition. @internal */
  peersWith(condition: (health: PeerHealth) => boolean): Set<NodeId> {
    const peers = new Set<NodeId>();
    for (const [peer, health] of this.#peers) {
      if (condition(health)) peers.add(peer);
    }
    return peers;
  }

  /** Whether the peer's address has refused a connection, and the peer has not answered since. @internal */
  hasEnded(peer: NodeId): boolean {
    return this.#peers.get(peer)?.hasEnded === true;
  }

  /** The peer's latest reported incarnation; 0 before its first reply. */
  incarnationOf(peer: NodeId): number {
    return this.#peers.get(peer)?.incarnation ?? 0;
  }

  /** How long the peer has been suspected; 0 while it is not. */
  missedForMs(peer: NodeId): number {
    const sinceMs = this.#peers.get(peer)?.suspectedMs;
    return sinceMs === undefined ? 0 : this.#clock.monotonicMs() - sinceMs;
  }

  /** The time since the peer last answered a request or its link made progress; Infinity if it never did. */
  silentForMs(peer: NodeId): number {
    return this.#clock.monotonicMs() - (this.#peers.get(peer)?.heardMs ?? -Infinity);
  }

  /** The peer's latest reply. */
  answerOf(peer: NodeId): HeartbeatReply | undefined {
    return this.#peers.get(peer)?.reply;
  }

  /**
   * From the next round on, probes `peers` in every round, and in rotation the `distant` nodes, which share no group
   * with this one.
   */
  setPeers(peers: readonly NodeId[], distant: readonly NodeId[] = []): void {
    this.#detector.setPeers(peers, distant);
    for (const [peer, health] of this.#peers) {
      if (this.#detector.knows(peer)) continue;
      health.reply = undefined;
      health.suspectedMs = undefined;
    }
  }

  /** Probes the peer in the next round, even if it is distant. */
  need(peer: NodeId): void {
    this.#detector.need(peer);
  }

  get delayMs(): number {
    return this.#detector.delayMs;
  }

  get roundTripMs(): number {
    return this.#detector.roundTripMs;
  }

  #suspectedAfterMs(): number {
    return Math.round(Math.max(this.#roundMs, this.grace.timeoutMs));
  }

  /** The first round is longer, by a random part of one, so that the nodes' rounds do not all end at the same time. */
  start(random: Random): void {
    this.#startRound(1 + random.nextUint32() / 2 ** 32);
  }

  #startRound(lengthFactor = 1): void {
    if (this.#stopped) return;
    this.#roundStartedMs = this.#clock.monotonicMs();
    const { round, ask } = this.#detector.startRound(this.#roundStartedMs);
    this.#round = round;
    for (const { backlog } of this.#peers.values()) backlog.startRound(round);
    this.#lateReplies.timeoutMs = this.grace.timeoutMs;
    const asked = ask.map((peer) => this.healthOf(peer));
    this.#lateReplies.startRound(round, asked, this.#roundStartedMs);
    this.#roundMs = this.#detector.delayMs * lengthFactor;
    for (const peer of ask) this.#probe(peer);
    // Defer once more, so that replies that arrived while this node was busy are handled before any peer is suspected.
    this.#clock.setTimer(this.#roundMs, () => this.#clock.defer(() => this.#endRound()));
  }

  #probe(peer: NodeId): void {
    this.#host.send(peer, { type: 'heartbeat-request', round: this.#round });
  }

  /** A link to the peer has opened. It is probed at once, because a majority may depend on it. */
  onLinked(peer: NodeId): void {
    const health = this.#peers.get(peer);
    if (health !== undefined) {
      health.backlog.clear();
      health.fastestReplyMs = Infinity;
    }
    if (!this.#stopped) this.#probe(peer);
  }

  /**
   * Bulk data is moving over the link. The peer counts as alive, with its latest answer, although heartbeats wait
   * behind that data.
   *
   * @internal
   */
  onProgress(peer: NodeId, direction: 'inbound' | 'outbound'): void {
    if (this.#stopped || !this.#detector.knows(peer)) return;
    const health = this.healthOf(peer);
    const nowMs = this.#clock.monotonicMs();
    health.backlog.onProgress(direction, nowMs);
    this.#lateReplies.onProgress(health, nowMs);
    health.heardMs = nowMs;
    const wasSuspected = this.#detector.onProgress(peer, nowMs);
    if (wasSuspected) this.#onBack(peer);
  }

  #onBack(peer: NodeId): void {
    const health = this.healthOf(peer);
    health.suspectedMs = undefined;
    health.hasEnded = false;
    this.#logger.info(`node ${nodeName(peer)} is back`, { event: 'peer.back', peer: nodeName(peer) });
    this.#scheduleEarlyReport();
  }

  stop(): void {
    this.#stopped = true;
  }

  onReply(from: NodeId, message: HeartbeatReply): void {
    if (!this.#detector.knows(from)) return;
    const health = this.healthOf(from);
    health.incarnation = Math.max(health.incarnation, message.incarnation);
    const previous = health.reply;
    const isUnsolicited = message.round === 0;
    if (isUnsolicited) {
      if (previous !== undefined && isLater(message, previous)) health.reply = withNews(previous, message);
      return;
    }
    const nowMs = this.#clock.monotonicMs();
    if (message.round === this.#round) this.#host.onRoundTrip?.(nowMs - this.#roundStartedMs);
    this.#lateReplies.onReply(health, message.round, nowMs);
    health.backlog.onReply(message.round, nowMs);
    health.heardMs = nowMs;
    const wasSuspected = this.#detector.onReply(from, message.round, nowMs);
    if (wasSuspected) this.#onBack(from);
    else if (previous === undefined) this.#scheduleEarlyReport();
    // A duplicate reply may be older than an unsolicited update that followed the first copy.
    if (previous === undefined || isLater(message, previous)) health.reply = message;
  }

  /** The peer's process has exited, so it is suspected at once, without waiting for missed heartbeats. */
  onEnded(peer: NodeId): void {
    this.#peers.get(peer)?.backlog.clear();
    if (this.#detector.knows(peer)) this.healthOf(peer).hasEnded = true;
    if (this.#stopped) return;
    const isNewSuspect = this.#detector.onEnded(peer);
    if (!isNewSuspect) return;
    mark('ended-peer');
    this.#onSuspected(peer);
    this.#logger.warn(`node ${nodeName(peer)} is down: its address refuses connections`, {
      event: 'peer.suspected',
      peer: nodeName(peer),
    });
    this.#reportEarly();
    this.#scheduleEarlyReport();
  }

  #onSuspected(peer: NodeId): void {
    this.healthOf(peer).suspectedMs = this.#clock.monotonicMs();
    this.#host.onSuspected?.(peer);
  }

  /**
   * Schedules an early report to the groups. An election need not wait for the end of the round, only for the other
   * nodes' reaction to the same event.
   */
  #scheduleEarlyReport(): void {
    if (this.#isEarlyReportScheduled) return;
    this.#isEarlyReportScheduled = true;
    this.#clock.setTimer(this.#timings.heartbeatRoundMs * SHORT_ROUND, () => this.#reportEarly());
  }

  /** Reports the latest replies of the unsuspected peers, as the end of a round does. */
  #reportEarly(): void {
    this.#isEarlyReportScheduled = false;
    if (this.#stopped) return;
    this.#report((peer) => !this.suspects.has(peer));
  }

  /** Updates the probations, and gives the groups the latest replies of the peers that are alive. */
  #report(isAlive: (peer: NodeId) => boolean): void {
    const nowMs = this.#clock.monotonicMs();
    const answers = new Map<NodeId, HeartbeatReply>();
    for (const [peer, health] of this.#peers) {
      const { reply, backlog, probation } = health;
      updateProbation(health, nowMs);
      if (backlog.isDelayed && reply?.round !== this.#round) probation.onDoubt(nowMs);
      if (reply !== undefined && isAlive(peer)) answers.set(peer, reply);
    }
    this.#host.onHeartbeatRound(answers);
  }

  #endRound(): void {
    if (this.#stopped) return;
    // A timer this late means that this node was paused. The peers' replies have not been read yet, so nobody is
    // suspected.
    const wasPaused = this.#clock.monotonicMs() - this.#roundStartedMs > 3 * this.#roundMs;
    if (wasPaused) mark('stood-still');
    else this.#judgePeers();
    this.#startRound();
  }

  /** Finds the peers that have become suspected or erratic in this round, and reports the round to the groups. */
  #judgePeers(): void {
    this.#detector.timeoutMs = this.grace.timeoutMs;
    const { alive, suspected } = this.#detector.endRound();
    for (const peer of suspected) this.#onSuspected(peer);
    for (const peer of suspected)
      this.#logger.warn(`node ${nodeName(peer)} is suspected: no heartbeat for ${this.#suspectedAfterMs()} ms`, {
        event: 'peer.suspected',
        peer: nodeName(peer),
      });
    this.#findErratic(alive);
    this.#report((peer) => alive.has(peer));
  }

  #findErratic(alive: ReadonlySet<NodeId>): void {
    const nowMs = this.#clock.monotonicMs();
    const answering = [...alive].map((peer) => this.healthOf(peer));
    for (const [peer, health] of this.#peers) {
      const wasErratic = health.isErratic;
      this.#lateReplies.compare(health, answering, nowMs);
      if (wasErratic || !health.isErratic) continue;
      const message = `node ${nodeName(peer)} often answers late and should not lead; check for packet loss and CPU load`;
      this.#logger.warn(message, { event: 'peer.erratic', peer: nodeName(peer) });
    }
  }
}

function isLater(a: HeartbeatReply, b: HeartbeatReply): boolean {
  return a.incarnation > b.incarnation || (a.incarnation === b.incarnation && a.number > b.number);
}

/** Merges an unsolicited update into the peer's last full reply. */
function withNews(answer: HeartbeatReply, news: HeartbeatReply): HeartbeatReply {
  const changed = new Set(news.groups.map((entry) => entry.group));
  const { incarnation, number } = news;
  return {
    ...answer,
    incarnation,
    number,
    groups: [...answer.groups.filter((entry) => !changed.has(entry.group)), ...news.groups],
  };
}

/** The answers by group and member. */
export function answersByGroup(
  answers: ReadonlyMap<NodeId, HeartbeatReply>,
): ReadonlyMap<GroupId, ReadonlyMap<NodeId, Uint8Array>> {
  const byGroup = new Map<GroupId, Map<NodeId, Uint8Array>>();
  for (const [peer, answer] of answers) {
    for (const heartbeat of answer.groups) {
      let byMember = byGroup.get(heartbeat.group);
      if (byMember === undefined) {
        byMember = new Map();
        byGroup.set(heartbeat.group, byMember);
      }
      byMember.set(peer, heartbeat.body);
    }
  }
  return byGroup;
}
