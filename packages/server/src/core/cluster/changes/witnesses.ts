/**
 * What the other members, the witnesses, know of the nodes that the coordinator suspects. One broken link must not
 * evict a node, so the coordinator asks them for as long as it suspects any.
 *
 * State: when a witness last reached each suspect, and when each witness last replied. Invariant: a suspect's silence
 * counts only up to the oldest latest reply of the witnesses that are up, so a missing reply delays a verdict and never
 * causes one.
 */
import type { Clock, NodeId, Timings } from '@kvorum/common';
import type { Member } from '../membership/member.ts';
import type { ControlMessage, Silence } from '../../messages/peer-protocol.ts';

/** The silence that is reported for a node that has never answered. */
const SILENCE_MS_MAX = 2 ** 40;
const REQUESTS_PER_VERDICT_MIN = 4;

export class Witnesses {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #groups: Member;
  readonly #send: (to: NodeId, message: ControlMessage) => void;
  readonly #intervalMs: number;
  readonly #reachedMs = new Map<NodeId, number>();
  readonly #repliedMs = new Map<NodeId, number>();
  #askedMs = -Infinity;
  /** The time up to which every witness has reported. */
  #knownUntilMs = -Infinity;

  constructor(
    clock: Pick<Clock, 'monotonicMs'>,
    { deadAfterMs, lostAfterMs }: Timings,
    groups: Member,
    send: (to: NodeId, message: ControlMessage) => void,
  ) {
    this.#clock = clock;
    this.#groups = groups;
    this.#send = send;
    this.#intervalMs = Math.min(deadAfterMs || Infinity, lostAfterMs) / REQUESTS_PER_VERDICT_MIN;
  }

  /** The coordinator calls this in every heartbeat round. */
  ask(suspects: readonly NodeId[]): void {
    for (const node of this.#reachedMs.keys()) if (!suspects.includes(node)) this.#reachedMs.delete(node);
    if (suspects.length === 0) return;
    const groups = this.#groups;
    const nowMs = this.#clock.monotonicMs();
    const witnesses = groups.layout.nodes.map(({ id }) => id).filter((id) => id !== groups.self && groups.answers(id));
    if (nowMs - this.#askedMs >= this.#intervalMs) {
      this.#askedMs = nowMs;
      for (const witness of witnesses) this.#send(witness, { type: 'silence-request', nodes: suspects });
    }
    this.#knownUntilMs = Math.min(nowMs, ...witnesses.map((witness) => this.#repliedMs.get(witness) ?? -Infinity));
  }

  onRequest(from: NodeId, nodes: readonly NodeId[]): void {
    const { heartbeats } = this.#groups;
    // This node may share no group with them.
    for (const node of nodes) heartbeats.need(node);
    const silences = nodes.map((node) => ({
      node,
      ms: Math.round(Math.min(heartbeats.silentForMs(node), SILENCE_MS_MAX)),
    }));
    this.#send(from, { type: 'silence-reply', silences });
  }

  onReply(from: NodeId, silences: readonly Silence[]): void {
    const nowMs = this.#clock.monotonicMs();
    this.#repliedMs.set(from, nowMs);
    for (const { node, ms } of silences) this.#reachedMs.set(node, Math.max(nowMs - ms, this.#reachedMsOf(node)));
  }

  /** Whether a witness has reached the suspect lately, and since this node last did. */
  reach(suspect: NodeId): boolean {
    const agoMs = this.#clock.monotonicMs() - this.#reachedMsOf(suspect);
    return agoMs < Math.min(this.#groups.missedForMs(suspect), 2 * this.#intervalMs);
  }

  /** For how long neither this node nor a witness is known to have reached the suspect. */
  silentForMs(suspect: NodeId): number {
    if (this.#knownUntilMs === -Infinity) return 0;
    return Math.min(this.#groups.missedForMs(suspect), this.#knownUntilMs - this.#reachedMsOf(suspect));
  }

  #reachedMsOf(node: NodeId): number {
    return this.#reachedMs.get(node) ?? -Infinity;
  }
}
