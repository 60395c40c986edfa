/**
 * Routes around a connection that is open but stalls, as with packet loss between this client and one node.
 *
 * 1. A link has _stalled_ if a ping takes `SLOWER` times as long as a later request that another member forwards to the
 *    same node. A node that is slow itself delays both.
 * 2. The node then counts as unreachable, so that other members forward its requests. Those in flight are sent again
 *    only if the link is silent, because copies would compete with them for a slow network.
 * 3. That ends once it has answered `PROMPT_PINGS` pings in a row about as fast as it did through that member, or when
 *    that member fails. It also ends when no leader serves one of its groups, because it may be the only way to one.
 *
 * State: the detours, and the one ping in flight on each link. Invariant: the member of the latest detour has none, so
 * some node is left.
 */
import type { Clock, NodeId } from '@kvorum/common';
import type { NodeLink } from '../links/node-link.ts';
import type { ClientTimings } from '../timings.ts';

/**
 * The number of prompt pings that end a detour. A link that loses a third of its packets passes so many by chance once
 * in thousands of tries.
 */
const PROMPT_PINGS = 20;
const SLOWER = 4;

/** @internal */
interface Path {
  readonly node: NodeId;
  readonly link: NodeLink;
}

interface Detour {
  readonly via: NodeLink;
  /** The longest round trip of a ping that counts as prompt. */
  readonly promptMs: number;
  promptPings: number;
  nextPingMs: number;
}

/** @internal */
export class Detours {
  readonly #clock: Clock;
  readonly #timings: ClientTimings;
  readonly #detours = new Map<NodeId, Detour>();
  /** When each unanswered ping was sent. */
  readonly #pingedMs = new Map<NodeLink, number>();

  constructor({ clock, timings }: { readonly clock: Clock; readonly timings: ClientTimings }) {
    this.#clock = clock;
    this.#timings = timings;
  }

  /** Whether the node is reached by a detour (rule 2). */
  has(node: NodeId): boolean {
    if (this.#detours.size === 0) return false;
    if (this.#detours.get(node)?.via.trouble !== undefined) this.#detours.delete(node);
    return this.#detours.has(node);
  }

  /** A request to the group of these members has reached no leader (rule 3). */
  onLeaderless(members: readonly NodeId[]): void {
    for (const member of members) this.#detours.delete(member);
  }

  /** Rule 1. Pings a late node, and returns the function to call if it answers through `via`. */
  race(late: Path, via: Path): () => void {
    const [clock, { node, link }] = [this.#clock, late];
    const startMs = clock.monotonicMs();
    this.#ping(late);
    const judge = (tookMs: number): void => {
      if ((this.#pingedMs.get(link) ?? Infinity) > startMs) return;
      const promptMs = tookMs + this.#timings.overdueMsMin;
      this.#detours.delete(via.node);
      this.#detours.set(node, { via: via.link, promptMs, promptPings: 0, nextPingMs: 0 });
      if (link.silentForMs > this.#timings.overdueMsMin) link.giveUpStalled();
    };
    return () => {
      const tookMs = clock.monotonicMs() - startMs;
      // Deferred until pending input is read.
      clock.setTimer(Math.ceil((SLOWER - 1) * tookMs) + this.#timings.sweepMs, () => clock.defer(() => judge(tookMs)));
    };
  }

  /** Pings a node that has a detour, at a limited rate (rule 3). */
  probe(node: NodeId, link: NodeLink): void {
    const detour = this.#detours.get(node);
    if (detour === undefined || this.#clock.monotonicMs() < detour.nextPingMs) return;
    detour.nextPingMs = this.#clock.monotonicMs() + this.#timings.probeAfterMs;
    this.#ping({ node, link });
  }

  #ping({ node, link }: Path): void {
    if (!link.connected || this.#pingedMs.has(link)) return;
    const startMs = this.#clock.monotonicMs();
    this.#pingedMs.set(link, startMs);
    link.ping(({ type }) => {
      this.#pingedMs.delete(link);
      const detour = this.#detours.get(node);
      if (detour === undefined) return;
      const isPrompt = type === 'reply' && this.#clock.monotonicMs() - startMs <= detour.promptMs;
      detour.promptPings = isPrompt ? detour.promptPings + 1 : 0;
      if (detour.promptPings === PROMPT_PINGS) this.#detours.delete(node);
    });
  }
}
