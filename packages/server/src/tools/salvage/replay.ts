/** Applies a replica's log to its stored state, in memory. Stateless. */
import { defaultSettings, MetricsRegistry } from '@kvorum/common';
import { KeyValueMachine } from '../../core/state/key-value-machine.ts';
import { GroupState } from '../../core/state/group-state.ts';
import { RecordCache } from '../../core/state/key-value/record-cache.ts';
import { isCorruption } from './damage.ts';
import type { Replica } from './replicas.ts';

export interface Replayed {
  readonly state: GroupState;
  readonly machine: KeyValueMachine;
}

/** Returns the state after the replica's whole log. Nothing flushes it. Throws CorruptRecord or UnknownFormat. */
export function replay({ group, storage, tail }: Replica, beforeEntry?: (place: number) => void): Replayed {
  const metrics = new MetricsRegistry();
  const machine = new KeyValueMachine(group, storage, { cache: new RecordCache(0), metrics });
  const state = new GroupState(group, storage, machine, { settings: defaultSettings, metrics });
  for (const [place, entry] of tail.entries()) {
    beforeEntry?.(place);
    if (entry.kind === 'stop-sign') state.skip(state.applied.index);
    else state.apply(state.applied.index, entry.payload);
  }
  return { state, machine };
}

/**
 * Stops before the first entry that reads a corrupt record: its outcome is unknown, and later entries may depend on it.
 * Returns undefined if the state machine cannot be loaded.
 */
export function replayUntilDamage(replica: Replica): Replayed | undefined {
  let reached: number | undefined;
  try {
    return replay(replica, (place) => (reached = place));
  } catch (error) {
    if (!isCorruption(error)) throw error;
    // The failed entry is half applied, so the replay starts again.
    return reached === undefined ? undefined : replay({ ...replica, tail: replica.tail.slice(0, reached) });
  }
}
