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
 * State: each node's detour and its one ping in flight, in its record. Invariant: the member of the latest detour has
 * none, so some node is left.
 */
import type { Clock, NodeId } from '@kvorum/common';
import type { NodeLink } from '../links/node-link.ts';
import type { ClientTimings } from '../timings.ts';
import type { KnownNodes } from './known-nodes.ts';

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

/** @internal */
export class Detours {
  readonly #clock: Clock;
  readonly #timings: ClientTimings;
  readonly #nodes: KnownNodes;

  constructor({ clock, timings }: { readonly clock: Clock; readonly timings: ClientTimings }, nodes: KnownNodes) {
    this.#clock = clock;
    this.#timings = timings;
    this.#nodes = nodes;
  }

  /** Whether the node is reached by a detour (rule 2). */
  has(node: NodeId): boolean {
    const record = this.#nodes.get(node);
    if (record?.detour?.via.trouble !== undefined) record.detour = undefined;
    return record?.detour !== undefined;
  }

  /** A request to the group of these members has reached no leader (rule 3). */
  onLeaderless(members: readonly NodeId[]): void {
    for (const member of members) this.#end(member);
  }

  /** Rule 1. Pings a late node, and returns the function to call if it answers through `via`. */
  race(late: Path, via: Path): () => void {
    const [clock, { node, link }] = [this.#clock, late];
    const startMs = clock.monotonicMs();
    this.#ping(late);
    const judge = (tookMs: number): void => {
      const record = this.#nodes.get(node);
      if (record?.ping?.link !== link || record.ping.sentMs > startMs) return;
      const promptMs = tookMs + this.#timings.overdueMsMin;
      this.#end(via.node);
      record.detour = { via: via.link, promptMs, promptPings: 0, nextPingMs: 0 };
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
    const detour = this.#nodes.get(node)?.detour;
    if (detour === undefined || this.#clock.monotonicMs() < detour.nextPingMs) return;
    detour.nextPingMs = this.#clock.monotonicMs() + this.#timings.probeAfterMs;
    this.#ping({ node, link });
  }

  #ping({ node, link }: Path): void {
    const record = this.#nodes.get(node);
    if (record === undefined || !link.connected || record.ping?.link === link) return;
    const sentMs = this.#clock.monotonicMs();
    record.ping = { link, sentMs };
    link.ping(({ type }) => {
      if (record.ping?.link === link) record.ping = undefined;
      const { detour } = record;
      if (detour === undefined) return;
      const isPrompt = type === 'reply' && this.#clock.monotonicMs() - sentMs <= detour.promptMs;
      detour.promptPings = isPrompt ? detour.promptPings + 1 : 0;
      if (detour.promptPings === PROMPT_PINGS) record.detour = undefined;
    });
  }

  #end(node: NodeId): void {
    const record = this.#nodes.get(node);
    if (record !== undefined) record.detour = undefined;
  }
}
