/**
 * Reports the configurations of all replicas to the checker of their chains while a run goes on.
 *
 * State: each replica's last reported configuration, and each disk's count of WAL writes when its node went down.
 */
import type { Configuration } from '@kvorum/consensus';
import type { Node } from '@kvorum/server/core';
import { ConfigurationChains } from '../checkers/index.ts';
import type { ProcessId } from '../world/network.ts';
import type { World, WorldWatcher } from '../world/world.ts';

/** An unsafe recovery raises a group's configuration by this much. */
export const RECOVERY_JUMP = 2 ** 20;

/** A recovery discards a part of the history, so only configurations and entries between two recoveries must agree. */
export function eraOf(configuration: Configuration | undefined): number {
  return Math.floor((configuration?.number ?? 0) / RECOVERY_JUMP);
}

interface Seen {
  /** The configuration that the replica showed last, and the last one in which it had a vote. */
  shown: Configuration | undefined;
  voted: Configuration | undefined;
}

export class Configurations implements WorldWatcher {
  readonly #world: World;
  /** Indexed by era, the period between two unsafe recoveries. */
  readonly #chains: ConfigurationChains[] = [];
  /** By process and group. */
  readonly #seen: Seen[][];
  readonly #commitCounts: number[] = [];

  constructor(world: World) {
    this.#world = world;
    this.#seen = world.processes.map(() => []);
    world.watch(this);
  }

  get complaints(): readonly string[] {
    return this.#chains.flatMap(({ complaints }) => complaints);
  }

  onTurn(process: ProcessId): void {
    const node = this.#world.node(process);
    const seen = this.#seen[process];
    if (node === undefined || seen === undefined) return;
    for (let group = 0; group <= this.#world.partitions; group += 1) {
      const log = node.group(group)?.log;
      const configuration = log?.configuration;
      const last = (seen[group] ??= { shown: undefined, voted: undefined });
      if (log === undefined || configuration === undefined) {
        if (last.voted === undefined || !this.#world.disk(process).hasTombstone(group)) continue;
        this.#chainsOf(last.voted).deleted(group, node.id, last.voted.number);
        last.voted = undefined;
        continue;
      }
      if (configuration !== last.shown && votes(node, group)) {
        this.#chainsOf(configuration).voter(group, node.id, configuration);
        last.voted = configuration;
      }
      last.shown = configuration;
      if (configuration === last.voted)
        this.#chainsOf(configuration).decided(group, configuration.number, log.decidedIndex);
    }
  }

  onDown(process: ProcessId): void {
    this.#commitCounts[process] = this.#world.disk(process).commitCount;
  }

  /**
   * An older copy of a data directory lacks the later tombstones. Its node may therefore vote again, until a peer tells
   * it that its data is stale.
   */
  onUp(process: ProcessId): void {
    if (this.#world.disk(process).commitCount >= (this.#commitCounts[process] ?? 0)) return;
    this.#seen[process] = [];
    for (const chains of this.#chains) chains.forgetDeletions(this.#world.node(process)?.id ?? 0);
  }

  #chainsOf(configuration: Configuration): ConfigurationChains {
    return (this.#chains[eraOf(configuration)] ??= new ConfigurationChains());
  }
}

export function votes(node: Node, group: number): boolean {
  const replicas = node.report().groups;
  return replicas.some((replica) => replica.group === group && replica.voting && replica.learner !== true);
}
