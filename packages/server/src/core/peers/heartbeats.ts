/**
 * The heartbeat rounds of a node: drives the failure detector by the clock, carries each group's election data, and hands
 * the round's answers to every group.
 */
import type { Clock, GroupId, Logger, NodeId, Random, Timings } from '@kvorum/common';
import { nodeName } from '@kvorum/common';
import { roundTripMsMax } from '@kvorum/common/internal';
import { FailureDetector } from '@kvorum/consensus';
import { mark } from '../marks.ts';
import type { PeerMessage } from '../peer-protocol.ts';
import { SlowLinks } from './slow-links.ts';

type HeartbeatReply = Extract<PeerMessage, { type: 'heartbeat-reply' }>;

/** Of a round: how soon there is another election after a node has ended, or is there again. */
const SHORT_ROUND = 0.25;

export interface HeartbeatHost {
  send(to: NodeId, message: PeerMessage): void;
  /** The heartbeat round ended; `answers` is what the peers that answered in time said of each group. */
  onHeartbeatRound(answers: ReadonlyMap<NodeId, HeartbeatReply>): void;
  onSuspected?(peer: NodeId): void;
  /** A peer took so long to answer. */
  onRoundTrip?(ms: number): void;
}

export class Heartbeats {
  /** @internal */
  readonly slowLinks: SlowLinks;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #host: HeartbeatHost;
  readonly #detector: FailureDetector;
  /** The latest of each peer. */
  readonly #answers = new Map<NodeId, HeartbeatReply>();
  readonly #incarnations = new Map<NodeId, number>();
  /** When it was suspected last. */
  readonly #suspectedMs = new Map<NodeId, number>();
  readonly #ended = new Set<NodeId>();
  /** When each peer last answered a request, or its link made progress. */
  readonly #answeredMs = new Map<NodeId, number>();
  readonly #timings: Timings;
  /** The one under way. */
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

  /** Whether the peer's address has refused a connection, and the peer has not answered since. @internal */
  hasEnded(peer: NodeId): boolean {
    return this.#ended.has(peer);
  }

  /** How often the peer was started, as far as it has told; 0 before it did. */
  incarnationOf(peer: NodeId): number {
    return this.#incarnations.get(peer) ?? 0;
  }

  /** For how long it has not answered since it was suspected; 0 while it is not. */
  missedForMs(peer: NodeId): number {
    const sinceMs = this.#suspectedMs.get(peer);
    return sinceMs === undefined || !this.suspects.has(peer) ? 0 : this.#clock.monotonicMs() - sinceMs;
  }

  /** The time since the peer last answered a request or its link made progress; Infinity if it never did. */
  silentForMs(peer: NodeId): number {
    return this.#clock.monotonicMs() - (this.#answeredMs.get(peer) ?? -Infinity);
  }

  /** The latest of the peer. */
  answerOf(peer: NodeId): HeartbeatReply | undefined {
    return this.#answers.get(peer);
  }

  /** Asks these in every round from the next one on, and in turn the distant ones, with which no group is shared. */
  setPeers(peers: readonly NodeId[], distant: readonly NodeId[] = []): void {
    this.#detector.setPeers(peers, distant);
    for (const peer of this.#answers.keys()) if (!this.#detector.knows(peer)) this.#answers.delete(peer);
  }

  /** It is asked in the next round, also if it is distant. */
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
    return Math.round(Math.max(this.#roundMs, this.#timings.electionTimeoutMs));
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
    this.#roundMs = this.#detector.delayMs * length;
    for (const peer of ask) this.#ask(peer);
    // Deferred once more: answers that arrived while this node was busy are taken in before anyone is judged.
    this.#clock.setTimer(this.#roundMs, () => this.#clock.defer(() => this.#end()));
  }

  #ask(peer: NodeId): void {
    this.#host.send(peer, { type: 'heartbeat-request', round: this.#round });
  }

  /** There is a link to the peer: it may be the one that a majority needs, and is asked at once. */
  onLinked(peer: NodeId): void {
    this.slowLinks.forget(peer);
    if (!this.#stopped) this.#ask(peer);
  }

  /** Bulk data is moving over the link. The peer counts as alive, with its latest answer, although heartbeats wait behind that data. @internal */
  onProgress(peer: NodeId, direction: 'inbound' | 'outbound'): void {
    if (this.#stopped || !this.#detector.knows(peer)) return;
    this.slowLinks.onProgress(peer, direction);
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
    if (message.round === this.#round) this.#host.onRoundTrip?.(nowMs - this.#roundStartedMs);
    this.slowLinks.onReply(from, message.round);
    if (this.#detector.onReply(from, message.round, nowMs)) this.#onBack(from);
    else if (answer === undefined) this.#endSoon();
    // A repeated answer may be older than news that came after the first copy.
    if (answer === undefined || isLater(message, answer)) this.#answers.set(from, message);
  }

  /** The process of the peer has ended: nobody has to miss its heartbeats first. */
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

  /** An election need not wait for the end of the round; but for what the others have to say about the same event. */
  #endSoon(): void {
    if (this.#endsSoon) return;
    this.#endsSoon = true;
    this.#clock.setTimer(this.#timings.heartbeatRoundMs * SHORT_ROUND, () => this.#tellAnswers());
  }

  /** As at the end of a round, of those that are not suspected. */
  #tellAnswers(): void {
    this.#endsSoon = false;
    if (this.#stopped) return;
    this.#host.onHeartbeatRound(new Map([...this.#answers].filter(([peer]) => !this.suspects.has(peer))));
  }

  #end(): void {
    if (this.#stopped) return;
    // A timer this late means that this node stood still, not the others: their answers are not in yet.
    const stoodStill = this.#clock.monotonicMs() - this.#roundStartedMs > 3 * this.#roundMs;
    if (stoodStill) mark('stood-still');
    else {
      const { alive, suspected } = this.#detector.endRound();
      for (const peer of suspected) this.#onSuspected(peer);
      for (const peer of suspected)
        this.#logger.warn(`node ${nodeName(peer)} is suspected: no heartbeat for ${this.#suspectedAfterMs} ms`, {
          event: 'peer.suspected',
          peer: nodeName(peer),
        });
      const answers = new Map<NodeId, HeartbeatReply>();
      for (const [peer, answer] of this.#answers) if (alive.has(peer)) answers.set(peer, answer);
      this.#host.onHeartbeatRound(answers);
    }
    this.#begin();
  }
}

function isLater(a: HeartbeatReply, b: HeartbeatReply): boolean {
  return a.incarnation > b.incarnation || (a.incarnation === b.incarnation && a.number > b.number);
}

/** The answer, with what changed since. */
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
