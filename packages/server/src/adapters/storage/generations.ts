/**
 * The keys of a group's records include a generation number, so an installed replica snapshot or the shadow of a split
 * replaces the old state by a change to one record. Compaction drops the records of other generations.
 */
import type { GroupId } from '@kvorum/common';
import { Reader, Writer } from '@kvorum/common';
import type { RecordSpan } from '../../core/index.ts';

/** The first byte of a key in the state tree. `DATA` is followed by the group and the generation. */
export const GENERATION = 0;
export const DATA = 1;
export const ID = 2;

/** The generations of a group that are no garbage. */
export interface Generation {
  /** The generation that reads and writes use. */
  readonly current: number;
  /** The generations that may still become current: those of open installs, and shadows. */
  readonly pending: readonly number[];
}

export type Generations = Map<GroupId, Generation>;

export const FIRST_GENERATION: Generation = { current: 0, pending: [] };

export function dataKey(group: GroupId, generation: number, key: Uint8Array): Uint8Array {
  return new Writer().u8(DATA).uint(group).uint(generation).raw(key).finish();
}

/** The key that `dataKey` was given; undefined if the record belongs to no group's state. */
export function keyInState({ bytes, start, valueStart }: RecordSpan): Uint8Array | undefined {
  if (bytes[start] !== DATA) return undefined;
  const reader = new Reader(bytes.subarray(start + 1, valueStart));
  reader.uint();
  reader.uint();
  return reader.raw(reader.remaining);
}

export function isOfFormerGeneration({ bytes, start }: RecordSpan, generations: Generations): boolean {
  if (bytes[start] !== DATA) return false;
  const reader = new Reader(bytes, start + 1);
  const { current, pending } = generations.get(reader.uint()) ?? FIRST_GENERATION;
  const generation = reader.uint();
  return generation !== current && !pending.includes(generation);
}
