/**
 * Checks that no replica votes in a split's child while it lacks entries that it vouches for:
 *
 * 1. It has the child's start, which the parent's majority has decided.
 * 2. If its node has lost the replica, it again has the entries that it knew to be decided.
 *
 * Clients notice such a vote only after further faults. The run must have no unsafe recovery, and no loss of data that
 * the peers cannot detect.
 *
 * State: by process and child, the highest decided index so far, and the length of log that a vote needs.
 */
import type { ProcessId } from '../world/network.ts';
import { processName } from '../world/process-name.ts';
import type { WorldWatcher } from '../world/world.ts';
import { votes } from './configurations.ts';
import type { Run } from './run.ts';

interface Seen {
  decidedIndex: number;
  neededLength: number;
}

export class ChildVoters implements WorldWatcher {
  readonly #run: Run;
  readonly #seen: Map<number, Seen>[];

  constructor(run: Run) {
    this.#run = run;
    this.#seen = run.world.processes.map(() => new Map<number, Seen>());
  }

  onUp(process: ProcessId): void {
    for (const [child, seen] of this.#seen[process] ?? [])
      if (this.#run.world.disk(process).appliedIndex(child) === 0) seen.neededLength = Math.max(1, seen.decidedIndex);
  }

  onTurn(process: ProcessId): void {
    const { world } = this.#run;
    const [node, children] = [world.node(process), this.#seen[process]];
    if (node === undefined || children === undefined) return;
    for (let child = world.options.partitions + 1; child <= world.partitions; child += 1) {
      const log = node.group(child)?.log;
      if (log === undefined) continue;
      const seen = children.get(child) ?? { decidedIndex: 0, neededLength: 1 };
      children.set(child, seen);
      seen.decidedIndex = Math.max(seen.decidedIndex, log.decidedIndex);
      if (log.logLength >= seen.neededLength || !votes(node, child)) continue;
      const entries = `${log.logLength} of ${seen.neededLength} entries`;
      this.#run.expect(false, `early vote: ${processName(process)} votes in group ${child} with ${entries}`);
      // One complaint is enough.
      seen.neededLength = 0;
    }
  }
}
