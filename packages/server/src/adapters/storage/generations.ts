/**
 * Records of a group stand under its generation, so that an installed state takes the place of the old one by changing one record. What
 * other generations left goes when tables are merged.
 */
import type { GroupId } from '@kvorum/common';
import { Reader } from '@kvorum/common';
import type { RecordSpan } from '../../core/index.ts';

/** The first byte of a key in the state tree. `DATA` is followed by the group and the generation. */
export const GENERATION = 0;
export const DATA = 1;
export const ID = 2;

export interface Generation {
  /** The one that counts. */
  readonly current: number;
  /** The one that was begun last, which may never have been finished. */
  readonly latest: number;
  /** The latest one may still be finished. Not stored: a restart ends every install. */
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
