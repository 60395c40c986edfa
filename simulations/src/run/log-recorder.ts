/**
 * Records the decided log of each group while a run goes on, with the true times at which each entry was proposed and
 * decided.
 *
 * State: for each group, the decided entries so far, and the time at which a replica's log first reached each position.
 * The log of a split's child begins with its parent's entries up to the cut. That replicas agree on the entries is
 * checked in agreement.ts.
 */
import type { GroupId, Layout } from '@kvorum/common';
import { ancestorOf, countsOf, firstSplitsOf } from '@kvorum/common/internal';
import type { DecidedEntry } from '../model/replay.ts';
import type { ProcessId } from '../world/network.ts';
import type { World, WorldWatcher } from '../world/world.ts';

interface RecordedLog {
  readonly reachedMs: number[];
  readonly entries: DecidedEntry[];
}

export class LogRecorder implements WorldWatcher {
  readonly #world: World;
  /** By group. */
  readonly #logs: (RecordedLog | undefined)[];

  /** Must be created before the cluster forms. */
  constructor(world: World) {
    this.#world = world;
    this.#logs = Array.from({ length: world.options.partitions + 1 }, () => ({ reachedMs: [], entries: [] }));
    world.watch(this);
  }

  entriesOf(group: GroupId): readonly DecidedEntry[] {
    return this.#logs[group]?.entries ?? [];
  }

  onTurn(process: ProcessId): void {
    const { nowMs } = this.#world;
    const node = this.#world.node(process);
    for (let group = 0; group <= this.#world.partitions; group += 1) {
      const log = node?.group(group)?.log;
      if (log === undefined) continue;
      if (log.configuration?.number === 1 && node?.layout !== undefined)
        this.#logs[group] ??= this.#inherit(node.layout, group, log.configuration.startIndex);
      const recorded = this.#logs[group];
      if (recorded === undefined) continue;
      const { reachedMs, entries } = recorded;
      while (reachedMs.length < log.logLength) reachedMs.push(nowMs);
      if (log.decidedIndex <= entries.length || log.compactedIndex > entries.length) continue;
      for (const { kind, payload } of log.entries(entries.length, log.decidedIndex)) {
        const proposedMs = reachedMs[entries.length] ?? nowMs;
        entries.push({ payload: kind === 'command' ? payload : undefined, proposedMs, decidedMs: nowMs });
      }
    }
  }

  /** Returns undefined until the parent's entries before `startIndex` have been recorded. */
  #inherit(layout: Layout, child: GroupId, startIndex: number): RecordedLog | undefined {
    const counts = countsOf(layout);
    const parent = this.#logs[ancestorOf(counts, child, firstSplitsOf(counts, child) - 1)];
    if (parent === undefined || parent.entries.length < startIndex) return undefined;
    return { reachedMs: parent.reachedMs.slice(0, startIndex), entries: parent.entries.slice(0, startIndex) };
  }
}
