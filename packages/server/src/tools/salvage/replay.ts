/** Applies a replica's log to its stored state, in memory. Stateless. */
import type { GroupId, Layout } from '@kvorum/common';
import { defaultSettings, MetricsRegistry } from '@kvorum/common';
import { ancestorOf, splitsOf } from '@kvorum/common/internal';
import type { Entry } from '@kvorum/consensus';
import type { CutCommand } from '../../core/state/splits/cut-command.ts';
import type { CutFlush } from '../../core/state/splits/division.ts';
import { Division } from '../../core/state/splits/division.ts';
import { KeyValueMachine } from '../../core/state/key-value-machine.ts';
import { GroupState } from '../../core/state/group-state.ts';
import { RecordCache } from '../../core/state/key-value/record-cache.ts';
import type { GroupStorage } from '../../core/state/side-records.ts';
import { isCorruption } from './damage.ts';
import { FlushedState } from './flushed-state.ts';
import type { Replica } from './replicas.ts';

export interface Replayed {
  readonly state: GroupState;
  readonly machine: KeyValueMachine;
  /** The records that the machine's changes lie over. */
  readonly storage: GroupStorage['storage'];
  /** The number of entries at the end of the log that were not applied, although they may concern the group. */
  readonly unreplayed: number;
}

/** The group whose keys are wanted. It is the replica's own group, or one that splits have made from it. */
export interface Wanted {
  readonly group: GroupId;
  readonly layout: Layout;
}

/**
 * Returns the state after the replica's log. Nothing flushes it. At a cut, the replay follows the wanted group, and
 * ends if that is a child, whose log is elsewhere. Throws CorruptRecord or UnknownFormat.
 */
export function replay(replica: Replica, wanted?: Wanted, beforeEntry?: (place: number) => void): Replayed {
  let replayed = load(replica.group, replica.storage);
  for (const [place, entry] of replica.tail.entries()) {
    beforeEntry?.(place);
    const { state, storage } = replayed;
    const cut = cutIn(state, entry);
    // The survivors may lack the layout that names the children, so their keys must stay with the parent.
    if (cut !== undefined && (wanted === undefined || state.splits >= splitsOf(wanted.layout)))
      return { ...replayed, unreplayed: replica.tail.length - place };
    if (entry.kind === 'stop-sign') state.skip(state.applied.index);
    else state.apply(state.applied.index, entry.payload);
    const flush = state.awaitsReload ? state.startFlush() : undefined;
    if (flush === undefined) continue;
    const stored = { group: replica.group, storage };
    if (cut === undefined || wanted === undefined) {
      // A group that `recover` has restarted empty gets the cluster's counts without a cut.
      replayed = load(replica.group, new FlushedState(stored, flush.records));
      continue;
    }
    const division = new Division(replica.group, wanted.layout.routing, cut.counts);
    const heir = ancestorOf(cut.counts, wanted.group, state.splits);
    replayed = load(heir, FlushedState.ofHeir(stored, flush as CutFlush, division, heir));
    if (heir !== replica.group) break;
  }
  return replayed;
}

/**
 * Stops before the first entry that reads a corrupt record: its outcome is unknown, and later entries may depend on it.
 * It stops before a cut too, which reads all side records. Returns undefined if the state machine cannot be loaded.
 */
export function replayUntilDamage(replica: Replica): Replayed | undefined {
  let reached: number | undefined;
  try {
    return replay(replica, undefined, (place) => (reached = place));
  } catch (error) {
    if (!isCorruption(error)) throw error;
    if (reached === undefined) return undefined;
    // The failed entry is half applied, so the replay starts again.
    const replayed = replay({ ...replica, tail: replica.tail.slice(0, reached) });
    return { ...replayed, unreplayed: replica.tail.length - reached };
  }
}

function load(group: GroupId, storage: GroupStorage['storage']): Replayed {
  const metrics = new MetricsRegistry();
  const machine = new KeyValueMachine(group, storage, { cache: new RecordCache(0), metrics });
  const state = new GroupState(group, storage, machine, { settings: defaultSettings, metrics });
  return { state, machine, storage, unreplayed: 0 };
}

function cutIn(state: GroupState, entry: Entry): CutCommand | undefined {
  return entry.kind === 'stop-sign' ? undefined : state.cutIn(state.decode(entry.payload));
}
