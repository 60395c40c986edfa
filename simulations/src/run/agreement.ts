/**
 * Checks throughout a run that replicas agree: they decide the same entries, and stored states with the same applied
 * index are equal, even if they were observed at different times.
 */
import { murmur3 } from '@kvorum/common';
import type { ReplicaState } from '../checkers/index.ts';
import { DecidedLogs, stateComplaints } from '../checkers/index.ts';
import type { ProcessId } from '../world/network.ts';
import type { GroupView } from '@kvorum/server/core';
import type { Roster } from '../world/roster.ts';
import { eraOf } from './configurations.ts';
import type { World, WorldWatcher } from '../world/world.ts';

export class Agreement implements WorldWatcher {
  readonly #world: World;
  readonly #roster: Roster;
  /** Indexed by era, the period between two unsafe recoveries. */
  readonly #logs: DecidedLogs[] = [];
  /** By process and group: the current replica, and the index up to which its decided entries have been recorded. */
  readonly #seen: { readonly replica: GroupView; readonly life: number; decidedIndex: number }[][];
  #replicas = 0;
  /** The stored states of nodes at the times when they went down. */
  readonly #states: ReplicaState[] = [];

  constructor(world: World, roster: Roster) {
    this.#roster = roster;
    this.#world = world;
    this.#seen = world.processes.map(() => []);
    world.watch(this);
  }

  get complaints(): readonly string[] {
    return [
      ...this.#logs.flatMap(({ complaints }) => complaints),
      ...stateComplaints([...this.#states, ...this.states()]),
    ];
  }

  /** The stored states of the members with intact disks. */
  states(processes = this.#world.sound.filter((process) => !this.#roster.isOutside(process))): ReplicaState[] {
    const states: ReplicaState[] = [];
    for (const process of processes) {
      const disk = this.#world.disk(process);
      for (let group = 0; group <= this.#world.partitions; group += 1) {
        const appliedIndex = disk.appliedIndex(group);
        const isReplica = this.#world.node(process)?.group(group) !== undefined;
        if (isReplica || appliedIndex > 0)
          states.push({ group, process, appliedIndex, stateHash: disk.stateHash(group) });
      }
    }
    return states;
  }

  /** The number of times that a replica's decided entry matched that of another replica. */
  get compared(): number {
    return this.#logs.reduce((sum, { figures }) => sum + figures.confirmations, 0);
  }

  onTurn(process: ProcessId): void {
    const node = this.#world.node(process);
    const seen = this.#seen[process];
    if (node === undefined || seen === undefined) return;
    for (let group = 0; group <= this.#world.partitions; group += 1) {
      const replica = node.group(group);
      if (replica?.log === undefined) continue;
      const { log } = replica;
      const { decidedIndex } = log;
      let last = seen[group];
      if (last?.replica !== replica) {
        this.#replicas += 1;
        seen[group] = last = { replica, life: this.#replicas, decidedIndex: 0 };
      }
      const known = last.decidedIndex;
      if (decidedIndex === known) continue;
      const logs = (this.#logs[eraOf(log.configuration)] ??= new DecidedLogs());
      logs.progress(group, process, last.life, decidedIndex);
      last.decidedIndex = decidedIndex;
      const from = Math.max(known, log.compactedIndex);
      if (from >= decidedIndex) continue;
      for (const [offset, entry] of log.entries(from, decidedIndex).entries()) {
        const hash = murmur3(entry.payload, entry.kind === 'command' ? 0 : 1);
        logs.note(group, process, from + offset, hash);
      }
    }
  }

  onDown(process: ProcessId): void {
    if (this.#world.sound.includes(process)) this.#states.push(...this.states([process]));
  }
}
