/**
 * Counts the places in a group that the goal wants filled, and the nodes that could fill them. It answers in linear
 * time whether running the planner would help. State: the leaving nodes, the targets and the replication factor of one
 * layout.
 */
import type { Layout, NodeId } from '@kvorum/common';
import type { IsDown } from './moves.ts';
import { leavingNodes, targetNodes } from './roster.ts';

export class Vacancies {
  readonly #leaving: ReadonlySet<NodeId>;
  readonly #targets: ReadonlySet<NodeId>;
  readonly #replication: number | undefined;

  constructor(layout: Layout, isDown: IsDown) {
    this.#leaving = leavingNodes(layout);
    this.#targets = targetNodes(layout, isDown);
    this.#replication = layout.goal?.replication;
  }

  /** Whether the group has the right size and no leaving member. */
  isSettled(members: readonly NodeId[]): boolean {
    return members.length === this.#sizeOf(members) && this.#vacant(members) === 0;
  }

  /** Whether a move can bring the group closer to being settled. */
  canImprove(members: readonly NodeId[]): boolean {
    return members.length > this.#sizeOf(members) || (this.#vacant(members) > 0 && this.#available(members) > 0);
  }

  /** Whether there are enough targets to settle the group. */
  canSettle(members: readonly NodeId[]): boolean {
    return this.#vacant(members) <= this.#available(members);
  }

  #sizeOf(members: readonly NodeId[]): number {
    return this.#replication ?? members.length;
  }

  #vacant(members: readonly NodeId[]): number {
    return this.#sizeOf(members) - members.filter((node) => !this.#leaving.has(node)).length;
  }

  #available(members: readonly NodeId[]): number {
    return this.#targets.size - members.filter((node) => this.#targets.has(node)).length;
  }
}
