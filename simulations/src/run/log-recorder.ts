/**
 * Records the decided log of each group while a run goes on, with the true times at which each entry was proposed and
 * decided.
 *
 * State: for each group, the decided entries so far, and the time at which a replica's log first reached each position.
 * That replicas agree on the entries is checked in agreement.ts.
 */
import type { GroupId } from '@kvorum/common';
import type { DecidedEntry } from '../model/replay.ts';
import type { ProcessId } from '../world/network.ts';
import type { World, WorldWatcher } from '../world/world.ts';

export class LogRecorder implements WorldWatcher {
  readonly #world: World;
  /** By group. */
  readonly #logs: { readonly reachedMs: number[]; readonly entries: DecidedEntry[] }[];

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
    for (const [group, { reachedMs, entries }] of this.#logs.entries()) {
      const log = node?.group(group)?.log;
      if (log === undefined) continue;
      while (reachedMs.length < log.logLength) reachedMs.push(nowMs);
      if (log.decidedIndex <= entries.length || log.compactedIndex > entries.length) continue;
      for (const { kind, payload } of log.entries(entries.length, log.decidedIndex)) {
        const proposedMs = reachedMs[entries.length] ?? nowMs;
        entries.push({ payload: kind === 'command' ? payload : undefined, proposedMs, decidedMs: nowMs });
      }
    }
  }
}
