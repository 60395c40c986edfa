/**
 * The keys of a group's records include a generation number, so an installed replica snapshot replaces the old state by
 * a change to one record. Compaction drops the records of other generations.
 */
import type { GroupId } from '@kvorum/common';
import { Reader } from '@kvorum/common';
import type { RecordSpan } from '../../core/index.ts';

/** The first byte of a key in the state tree. `DATA` is followed by the group and the generation. */
export const GENERATION = 0;
export const DATA = 1;
export const ID = 2;

export interface Generation {
  /** The generation that reads and writes use. */
  readonly current: number;
  /** The generation that was begun last, whose install may never have finished. */
  readonly latest: number;
  /**
   * Whether the install of the latest generation may still finish. This is not stored, because a restart ends every
   * install.
   */
  readonly isInstalling?: boolean;
}

export type Generations = Map<GroupId, Generation>;

export const FIRST_GENERATION: Generation = { current: 0, latest: 0 };

export function isOfFormerGeneration({ bytes, start }: RecordSpan, generations: Generations): boolean {
  if (bytes[start] !== DATA) return false;
  const reader = new Reader(bytes, start + 1);
  const { current, latest, isInstalling = false } = generations.get(reader.uint()) ?? FIRST_GENERATION;
  const generation = reader.uint();
  return generation !== current && !(isInstalling && generation === latest);
}
