/**
 * The budgets of reads that peers forward to this node. A peer gets as much per turn as one client connection, and
 * nothing while its link is congested, which leaves most of the link's queue to replication.
 *
 * State: the bytes read for each peer in this turn.
 */
import type { Limits, NodeId, PeerTransport } from '@kvorum/common';
import type { ReadBudget } from '../messages/read-budget.ts';
import { readerOfNode } from '../messages/reader-id.ts';

/** The share of `peerBacklogBytesMax` at which a link counts as congested. */
const BACKLOG_SHARE = 1 / 4;

export class PeerReadBudgets {
  readonly #transport: Pick<PeerTransport, 'backlogBytes'>;
  readonly #limits: Limits;
  readonly #turnListeners: Set<{ endTurn(): void }>;
  readonly #budgets = new Map<NodeId, ReadBudget>();
  readonly #turnBytes = new Map<NodeId, number>();

  constructor(transport: Pick<PeerTransport, 'backlogBytes'>, limits: Limits, turnListeners: Set<{ endTurn(): void }>) {
    this.#transport = transport;
    this.#limits = limits;
    this.#turnListeners = turnListeners;
  }

  of(peer: NodeId): ReadBudget {
    let budget = this.#budgets.get(peer);
    if (budget === undefined) {
      budget = this.#create(peer);
      this.#budgets.set(peer, budget);
    }
    return budget;
  }

  endTurn(): void {
    this.#turnBytes.clear();
    this.#turnListeners.delete(this);
  }

  #create(peer: NodeId): ReadBudget {
    const { readBytesPerConnectionMax, peerBacklogBytesMax } = this.#limits;
    const turnBytes = (): number => this.#turnBytes.get(peer) ?? 0;
    return {
      reader: readerOfNode(peer),
      hasRoom: () =>
        turnBytes() < readBytesPerConnectionMax &&
        (this.#transport.backlogBytes?.(peer) ?? 0) < peerBacklogBytesMax * BACKLOG_SHARE,
      take: (bytes) => {
        this.#turnBytes.set(peer, turnBytes() + bytes);
        this.#turnListeners.add(this);
        return true;
      },
    };
  }
}
