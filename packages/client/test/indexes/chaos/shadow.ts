/**
 * One more replica of each partition, which no fault reaches. The checkers read its tables, and so disturb no node.
 *
 * Invariant: after `catchUp`, each partition is at the revision of its most advanced replica. Together they are
 * therefore a state that the cluster really had, and no client has seen a later one.
 */
import { bytesToMapKey, defaultSettings, MetricsRegistry } from '@kvorum/common';
import { MemoryStateStorage } from '@kvorum/testing';
import { LogRecorder } from '../../../../../simulations/src/run/log-recorder.ts';
import type { World } from '../../../../../simulations/src/world/world.ts';
import type { ChangeSink, PreparedChange } from '../../../../server/src/core/state/change-sink.ts';
import { unwatched } from '../../../../server/src/core/state/change-sink.ts';
import { GroupState } from '../../../../server/src/core/state/group-state.ts';
import { KeyValueMachine } from '../../../../server/src/core/state/key-value-machine.ts';
import { RecordCache } from '../../../../server/src/core/state/key-value/record-cache.ts';
import type { Tables } from '../../../../server/src/core/state/tables.ts';
import { Timeline } from './timeline.ts';

const RECORD_KEY = /^\w+\//;

export class Shadow {
  readonly timeline = new Timeline();
  /** Called whenever the partitions have reached a new state. */
  onChange = (): void => undefined;
  readonly #world: World;
  readonly #logs: LogRecorder;
  readonly #states: readonly GroupState[];

  /** Must be created before the cluster forms. */
  constructor(world: World) {
    this.#world = world;
    this.#logs = new LogRecorder(world);
    this.#states = Array.from({ length: world.options.partitions }, (_, place) => this.#newState(place + 1));
    world.watch({ onTurn: () => this.catchUp() });
  }

  get partitions(): Tables[] {
    return this.#states.map(({ coordination }) => coordination!.tables);
  }

  catchUp(): void {
    const behind = this.#states.filter(({ group, applied }) => applied.revision < this.#revisionOf(group));
    if (behind.length === 0) return;
    for (const process of this.#world.up) this.#logs.onTurn(process);
    for (const state of behind)
      while (state.applied.revision < this.#revisionOf(state.group)) {
        const { index } = state.applied;
        const { payload } = this.#logs.entriesOf(state.group)[index]!;
        if (payload === undefined) state.skip(index);
        else state.apply(index, payload);
      }
    this.onChange();
  }

  #revisionOf(group: number): number {
    const world = this.#world;
    return Math.max(0, ...world.up.map((process) => world.node(process)?.group(group)?.applied?.revision ?? 0));
  }

  #newState(group: number): GroupState {
    const [storage, metrics, changes] = [new MemoryStateStorage(), new MetricsRegistry(), this.#newSink()];
    const machine = new KeyValueMachine(group, storage, { cache: new RecordCache(0), metrics, changes });
    return new GroupState(group, storage, machine, { settings: defaultSettings, metrics });
  }

  #newSink(): ChangeSink {
    const world = this.#world;
    const intents = new Map<number, { changes: readonly PreparedChange[]; preparedMs: number }>();
    const note = ({ key, value }: PreparedChange, version: number, earliestMs = world.nowMs, isExpiry = false) => {
      const change = { key: bytesToMapKey(key), version, isExpiry, earliestMs, latestMs: world.nowMs };
      if (RECORD_KEY.test(change.key)) this.timeline.add(value, change);
    };
    return {
      ...unwatched,
      put: (key, keyStart, keyEnd, revision, value, valueStart, valueEnd) =>
        note({ key: key.subarray(keyStart, keyEnd), value: value.subarray(valueStart, valueEnd) }, revision),
      delete: (key, revision) => note({ key, value: undefined }, revision),
      expired: (key, revision) => note({ key, value: undefined }, revision, world.nowMs, true),
      prepared: (revision, changes) => void intents.set(revision, { changes, preparedMs: world.nowMs }),
      finished: (revision, isCommitted) => {
        const { changes = [], preparedMs } = intents.get(revision) ?? {};
        if (isCommitted) for (const change of changes) note(change, revision, preparedMs);
      },
    };
  }
}
