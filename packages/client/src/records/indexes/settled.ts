/**
 * What a client remembers of one index's marks between two rounds of settling. Immutable.
 *
 * Invariant: each mark up to a group's `newestMark` has been repaired, or its record is remembered. A record is
 * remembered as its stored bytes, so bucket objects with different functions can share it.
 */
import type { GroupId } from '@kvorum/common';
import type { IndexState } from '@kvorum/common/internal';
import type { Candidate, MarkedRecord, States, Wants } from './unsettled-records.ts';
import { candidatesAmong } from './unsettled-records.ts';
import type { StoredIndex } from './stored-index.ts';

const RECORDS_MAX = 10_000;
const BYTES_MAX = 16 * 1024 * 1024;

export class Settled {
  static readonly NOTHING = new Settled(new Map(), new Map());

  readonly states: States;
  /** The size of the remembered records' keys and values. */
  readonly bytes: number;
  readonly #unrepaired: ReadonlyMap<string, MarkedRecord>;

  private constructor(states: States, unrepaired: ReadonlyMap<string, MarkedRecord>) {
    this.states = states;
    this.bytes = [...unrepaired.values()].reduce((sum, record) => sum + record.bytes, 0);
    this.#unrepaired = unrepaired;
  }

  /** Whether no record is remembered. */
  get isEmpty(): boolean {
    return this.#unrepaired.size === 0;
  }

  get isTooLarge(): boolean {
    return this.#unrepaired.size > RECORDS_MAX || this.bytes > BYTES_MAX;
  }

  stateOf(group: GroupId): IndexState | undefined {
    return this.states.get(group);
  }

  /** Returns the remembered records that have these keys, each once. */
  recordsWith(keys: readonly string[]): MarkedRecord[] {
    return [...new Set(keys)].flatMap((key) => this.#unrepaired.get(key) ?? []);
  }

  /** Returns the remembered records that the index puts at a wanted position. */
  candidates(index: StoredIndex, wants: Wants): Promise<Candidate[]> {
    return candidatesAmong(this.#unrepaired.values(), index, wants);
  }

  advancedTo(states: States): Settled {
    return new Settled(states, this.#unrepaired);
  }

  with(records: readonly MarkedRecord[]): Settled {
    const all = new Map(this.#unrepaired);
    for (const record of records) all.set(record.key, record);
    return new Settled(this.states, all);
  }

  /** A record stays if it has been marked and read again since the repair began. */
  without(repaired: readonly MarkedRecord[]): Settled {
    const rest = new Map(this.#unrepaired);
    for (const record of repaired) if (rest.get(record.key) === record) rest.delete(record.key);
    return new Settled(this.states, rest);
  }
}
