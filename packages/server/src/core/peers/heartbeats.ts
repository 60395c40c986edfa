/**
 * The heartbeat rounds of a node. Drives the failure detector from the clock, carries each group's election state, and delivers each
 * round's replies to the groups.
 */
import type { Clock, GroupId, Logger, NodeId, Random, Timings } from '@kvorum/common';
import { nodeName } from '@kvorum/common';
import { roundTripMsMax } from '@kvorum/common/internal';
import { FailureDetector } from '@kvorum/consensus';
import { mark } from '../marks.ts';
import type { PeerMessage } from '../peer-protocol.ts';
import { GracePeriod } from './grace-period.ts';
import { LateReplies } from './late-replies.ts';
import { SlowLinks } from './slow-links.ts';

type HeartbeatReply = Extract<PeerMessage, { type: 'heartbeat-reply' }>;

/** The delay of an extra election round after a peer has stopped or returned, as a fraction of a heartbeat round. */
const SHORT_ROUND = 0.25;

export interface HeartbeatHost {
  send(to: NodeId, message: PeerMessage): void;
  /** Called when a heartbeat round ends. `answers` holds the replies of the peers that answered in time. */
  onHeartbeatRound(answers: ReadonlyMap<NodeId, HeartbeatReply>): void;
  onSuspected?(peer: NodeId): void;
  /** Reports the round-trip time of a heartbeat. */
  onRoundTrip?(ms: number, peer: NodeId): void;
}

export class Heartbeats {
  /** @internal */
  readonly slowLinks: SlowLinks;
  /** @internal */
  readonly grace: GracePeriod;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #host: HeartbeatHost;
  readonly #detector: FailureDetector;
  readonly #lateReplies: LateReplies;
  #erratic: readonly NodeId[] = [];
  #doubtful: readonly NodeId[] = [];
  /** The latest reply of each peer. */
  readonly #answers = new Map<NodeId, HeartbeatReply>();
  readonly #incarnations = new Map<NodeId, number>();
  /** When each peer last became suspected. */
  readonly #suspectedMs = new Map<NodeId, number>();
  readonly #ended = new Set<NodeId>();
  /** When each peer last answered a request, or its link made progress. */
  readonly #answeredMs = new Map<NodeId, number>();
  readonly #timings: Timings;
  /** The number of the current round. */
  #round = 0;
  #roundStartedMs = 0;
  #roundMs = 0;
  #endsSoon = false;
  #stopped = false;

  constructor(clock: Clock, logger: Logger, peers: readonly NodeId[], host: HeartbeatHost, timings: Timings) {
    this.#clock = clock;
    this.#logger = logger;
    this.#host = host;
    this.#timings = timings;
    const { heartbeatRoundMs, electionTimeoutMs, suspicionStepMs, calmRounds } = timings;
    this.slowLinks = new SlowLinks(clock, roundTripMsMax(timings));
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

  /** The peers that answer late far more often than the others, as of the last round. @internal */
  get erratic(): readonly NodeId[] {
    return this.#erratic;
  }

  /** The erratic peers, and those that may turn out to be. @internal */
  get doubtful(): readonly NodeId[] {
    return this.#doubtful;
  }

  /** Whether the peer's address has refused a connection, and the peer has not answered since. @internal */
  hasEnded(peer: NodeId): boolean {
    return this.#ended.has(peer);
  }

  /** The peer's latest reported incarnation; 0 before its first reply. */
  incarnationOf(peer: NodeId): number {
    return this.#incarnations.get(peer) ?? 0;
  }

  /** How long the peer has been suspected; 0 while it is not. */
  missedForMs(peer: NodeId): number {
    const sinceMs = this.#suspectedMs.get(peer);
    return sinceMs === undefined || !this.suspects.has(peer) ? 0 : this.#clock.monotonicMs() - sinceMs;
  }

  /** The time since the peer last answered a request or its link made progress; Infinity if it never did. */
  silentForMs(peer: NodeId): number {
    return this.#clock.monotonicMs() - (this.#answeredMs.get(peer) ?? -Infinity);
  }

  /** The peer's latest reply. */
  answerOf(peer: NodeId): HeartbeatReply | undefined {
    return this.#answers.get(peer);
  }

  /** From the next round on, probes `peers` in every round, and in rotation the `distant` nodes, which share no group with this one. */
  setPeers(peers: readonly NodeId[], distant: readonly NodeId[] = []): void {
    this.#detector.setPeers(peers, distant);
    for (const peer of this.#answers.keys()) if (!this.#detector.knows(peer)) this.#answers.delete(peer);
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

  get #suspectedAfterMs(): number {
    return Math.round(Math.max(this.#roundMs, this.grace.timeoutMs));
  }

  /** The first round is longer, by a random part of one, so that the nodes' rounds do not all end at the same time. */
  start(random: Random): void {
    this.#begin(1 + random.nextUint32() / 2 ** 32);
  }

  #begin(length = 1): void {
    if (this.#stopped) return;
    this.#roundStartedMs = this.#clock.monotonicMs();
    const { round, ask } = this.#detector.startRound(this.#roundStartedMs);
    this.#round = round;
    this.slowLinks.startRound(round);
    this.#lateReplies.timeoutMs = this.grace.timeoutMs;
    this.#lateReplies.startRound(round, ask, this.#roundStartedMs);
    this.#roundMs = this.#detector.delayMs * length;
    for (const peer of ask) this.#ask(peer);
    // Defer once more, so that replies that arrived while this node was busy are handled before any peer is suspected.
    this.#clock.setTimer(this.#roundMs, () => this.#clock.defer(() => this.#end()));
  }

  #ask(peer: NodeId): void {
    this.#host.send(peer, { type: 'heartbeat-request', round: this.#round });
  }

  /** A link to the peer has opened. It is probed at once, because a majority may depend on it. */
  onLinked(peer: NodeId): void {
    this.slowLinks.forget(peer);
    if (!this.#stopped) this.#ask(peer);
  }

  /** Bulk data is moving over the link. The peer counts as alive, with its latest answer, although heartbeats wait behind that data. @internal */
  onProgress(peer: NodeId, direction: 'inbound' | 'outbound'): void {
    if (this.#stopped || !this.#detector.knows(peer)) return;
    this.slowLinks.onProgress(peer, direction);
    this.#lateReplies.onProgress(peer, this.#clock.monotonicMs());
    this.#answeredMs.set(peer, this.#clock.monotonicMs());
    if (this.#detector.onProgress(peer, this.#clock.monotonicMs())) this.#onBack(peer);
  }

  #onBack(peer: NodeId): void {
    this.#ended.delete(peer);
    this.#logger.info(`node ${nodeName(peer)} is back`, { event: 'peer.back', peer: nodeName(peer) });
    this.#endSoon();
  }

  stop(): void {
    this.#stopped = true;
  }

  onReply(from: NodeId, message: HeartbeatReply): void {
    if (!this.#detector.knows(from)) return;
    this.#incarnations.set(from, Math.max(this.incarnationOf(from), message.incarnation));
    const answer = this.#answers.get(from);
    if (message.round === 0) {
      if (answer !== undefined && isLater(message, answer)) this.#answers.set(from, withNews(answer, message));
      return;
    }
    const nowMs = this.#clock.monotonicMs();
    this.#answeredMs.set(from, nowMs);
    if (message.round === this.#round) this.#host.onRoundTrip?.(nowMs - this.#roundStartedMs, from);
    this.#lateReplies.onReply(from, message.round, this.slowLinks.isBusy(from), nowMs);
    this.slowLinks.onReply(from, message.round);
    if (this.#detector.onReply(from, message.round, nowMs)) this.#onBack(from);
    else if (answer === undefined) this.#endSoon();
    // A duplicate reply may be older than an unsolicited update that followed the first copy.
    if (answer === undefined || isLater(message, answer)) this.#answers.set(from, message);
  }

  /** The peer's process has exited, so it is suspected at once, without waiting for missed heartbeats. */
  onEnded(peer: NodeId): void {
    this.slowLinks.forget(peer);
    if (this.#detector.knows(peer)) this.#ended.add(peer);
    if (this.#stopped || !this.#detector.onEnded(peer)) return;
    mark('ended-peer');
    this.#onSuspected(peer);
    this.#logger.warn(`node ${nodeName(peer)} is down: its address refuses connections`, {
      event: 'peer.suspected',
      peer: nodeName(peer),
    });
    this.#tellAnswers();
    this.#endSoon();
  }

  #onSuspected(peer: NodeId): void {
    this.#suspectedMs.set(peer, this.#clock.monotonicMs());
    this.#host.onSuspected?.(peer);
  }

  /** Schedules an early report to the groups. An election need not wait for the end of the round, only for the other nodes' reaction to the same event. */
  #endSoon(): void {
    if (this.#endsSoon) return;
    this.#endsSoon = true;
    this.#clock.setTimer(this.#timings.heartbeatRoundMs * SHORT_ROUND, () => this.#tellAnswers());
  }

  /** Reports the latest replies of the unsuspected peers, as the end of a round does. */
  #tellAnswers(): void {
    this.#endsSoon = false;
    if (this.#stopped) return;
    this.#host.onHeartbeatRound(new Map([...this.#answers].filter(([peer]) => !this.suspects.has(peer))));
  }

  #end(): void {
    if (this.#stopped) return;
    // A timer this late means that this node was paused. The peers' replies have not been read yet, so nobody is suspected.
    const stoodStill = this.#clock.monotonicMs() - this.#roundStartedMs > 3 * this.#roundMs;
    if (stoodStill) mark('stood-still');
    else {
      this.#detector.timeoutMs = this.grace.timeoutMs;
      const { alive, suspected } = this.#detector.endRound();
      for (const peer of suspected) this.#onSuspected(peer);
      for (const peer of suspected)
        this.#logger.warn(`node ${nodeName(peer)} is suspected: no heartbeat for ${this.#suspectedAfterMs} ms`, {
          event: 'peer.suspected',
          peer: nodeName(peer),
        });
      const answers = new Map<NodeId, HeartbeatReply>();
      for (const [peer, answer] of this.#answers) if (alive.has(peer)) answers.set(peer, answer);
      this.#findErratic(answers);
      this.#host.onHeartbeatRound(answers);
    }
    this.#begin();
  }

  #findErratic(answers: ReadonlyMap<NodeId, HeartbeatReply>): void {
    const known = this.#erratic;
    this.#erratic = this.#lateReplies.erratic(answers, known);
    this.#doubtful = this.#lateReplies.doubtful(answers, this.#erratic);
    for (const peer of this.#erratic) {
      if (known.includes(peer)) continue;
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
      let ofGroup = byGroup.get(heartbeat.group);
      if (ofGroup === undefined) byGroup.set(heartbeat.group, (ofGroup = new Map<NodeId, Uint8Array>()));
      ofGroup.set(peer, heartbeat.body);
    }
  }
  return byGroup;
}
