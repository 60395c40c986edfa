/**
 * Replicas that have applied the same entries are in the same state. The state machine is deterministic, so a group's
 * applied index determines the state, on every replica and at all times.
 */

import { processName } from '../world/process-name.ts';
import { addTo } from './add-to.ts';
import { Complaints } from './complaints.ts';

/** What one replica shows at one time. */
export interface ReplicaState {
  readonly group: number;
  readonly process: number;
  /** The number of log entries that this state has applied. */
  readonly appliedIndex: number;
  readonly stateHash: string | number;
}

/** Finds states that differ at the same applied index. They may have been reported at different times. */
export function stateComplaints(states: readonly ReplicaState[]): string[] {
  const complaints = new Complaints();
  const groups = new Map<number, Map<number, ReplicaState>>();
  for (const state of states) {
    let group = groups.get(state.group);
    if (group === undefined) groups.set(state.group, (group = new Map<number, ReplicaState>()));
    const first = group.get(state.appliedIndex);
    if (first === undefined) {
      group.set(state.appliedIndex, state);
    } else if (first.stateHash !== state.stateHash) {
      complaints.add(
        () =>
          `group ${state.group}: after ${state.appliedIndex} entries ${processName(first.process)} has state ` +
          `${first.stateHash} and ${processName(state.process)} has state ${state.stateHash}`,
      );
    }
  }
  return complaints.list();
}

/**
 * The groups whose replicas are not all in the same state, in ascending order. An idle cluster must have none. Applied
 * indexes may differ, because some entries have no effect. A group with fewer than `replicasMin` replicas also counts
 * as differing, because too little was compared.
 */
export function differingGroups(states: readonly ReplicaState[], replicasMin = 1): number[] {
  const groups = new Map<number, ReplicaState[]>();
  for (const state of states) {
    addTo(groups, state.group, state);
  }
  return [...groups]
    .filter(([, replicas]) => {
      const hashes = new Set(replicas.map(({ stateHash }) => stateHash));
      const processes = new Set(replicas.map(({ process }) => process));
      return hashes.size > 1 || processes.size < replicasMin;
    })
    .map(([group]) => group)
    .sort((a, b) => a - b);
}
