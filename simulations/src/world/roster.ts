/**
 * Follows the membership of a simulated cluster from outside.
 *
 * State: the newest layout that any node has served, and each process's node id. Both outlive crashes.
 */
import type { Layout, NodeId } from '@kvorum/common';
import type { ProcessId } from './network.ts';
import type { World, WorldWatcher } from './world.ts';

export class Roster implements WorldWatcher {
  readonly #world: World;
  /** By process; 0 for a node without an id. */
  readonly #ids: NodeId[];
  #layout: Layout | undefined;

  constructor(world: World) {
    this.#world = world;
    this.#ids = world.processes.map(() => 0);
    world.watch(this);
  }

  get layout(): Layout {
    if (this.#layout === undefined) throw new Error('the cluster has not formed');
    return this.#layout;
  }

  /** The processes whose nodes are in the layout, up or down. */
  get members(): readonly ProcessId[] {
    return this.#world.processes.filter((process) => this.#isMember(process));
  }

  idOf(process: ProcessId): NodeId {
    return this.#ids[process] ?? 0;
  }

  /** Undefined once the node's disk has been replaced. */
  processOf(id: NodeId): ProcessId | undefined {
    const process = this.#ids.indexOf(id);
    return process < 0 ? undefined : process;
  }

  /**
   * Whether the process is a spare or has been removed. Until the first membership change, every founder is expected to
   * be a member.
   */
  isOutside(process: ProcessId): boolean {
    const mayBeOutside = process >= this.#world.options.nodes || this.#layout?.nodeIds !== undefined;
    return mayBeOutside && !this.#isMember(process);
  }

  onUp(process: ProcessId): void {
    this.onTurn(process);
  }

  onTurn(process: ProcessId): void {
    const node = this.#world.node(process);
    if (node === undefined) return;
    this.#ids[process] = node.id;
    const { layout } = node;
    if (layout !== undefined && layout.epoch > (this.#layout?.epoch ?? -1)) this.#layout = layout;
  }

  #isMember(process: ProcessId): boolean {
    return this.#layout?.nodes.some(({ id }) => id === this.idOf(process)) === true;
  }
}
