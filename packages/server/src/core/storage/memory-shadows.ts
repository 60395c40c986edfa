/** The shadows of a state storage that keeps each state in a map, as those of tests and of the simulator do. */
import type { GroupId } from '@kvorum/common';
import { bytesToMapKey, copyBytes } from '@kvorum/common';
import type { StateMutation, StateRecord } from './storage-ports.ts';

type State = Map<string, Uint8Array>;

interface ShadowSet {
  readonly note: Uint8Array;
  readonly states: ReadonlyMap<GroupId, State>;
}

export class MemoryShadows {
  readonly #sets = new Map<GroupId, ShadowSet>();

  noteOf(group: GroupId): Uint8Array | undefined {
    return this.#sets.get(group)?.note;
  }

  /** The group's shadows, by heir. */
  statesOf(group: GroupId): ReadonlyMap<GroupId, State> {
    return this.#sets.get(group)?.states ?? new Map<GroupId, State>();
  }

  drop(group: GroupId): void {
    this.#sets.delete(group);
  }

  /** Applies a mutation's change, and returns the shadows that replace the states of their heirs. */
  change(group: GroupId, change: StateMutation['shadows']): (readonly [GroupId, State])[] {
    const former = this.statesOf(group);
    this.drop(group);
    if (change === undefined) return [];
    const written = [...change.records].map(([heir, records]) => {
      const state = change.type === 'begin' ? new Map<string, Uint8Array>() : former.get(heir);
      if (state === undefined) throw new Error(`group ${group} lacks a shadow to ${change.type}`);
      writeAll(state, records);
      return [heir, state] as const;
    });
    if (change.type !== 'promote') {
      this.#sets.set(group, { note: change.note, states: change.type === 'begin' ? new Map(written) : former });
      return [];
    }
    for (const [heir] of written) this.drop(heir);
    return written;
  }

  copy(): MemoryShadows {
    const copy = new MemoryShadows();
    for (const [group, { note, states }] of this.#sets)
      copy.#sets.set(group, { note, states: new Map([...states].map(([heir, state]) => [heir, new Map(state)])) });
    return copy;
  }
}

export function writeAll(state: State, records: Iterable<StateRecord>): void {
  for (const { key, value } of records) {
    if (value === undefined) state.delete(bytesToMapKey(key));
    else state.set(bytesToMapKey(key), copyBytes(value));
  }
}
