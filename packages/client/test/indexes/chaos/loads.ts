/** The mixes of writers. Each round has one, and two covering programs that look records up. */
import type { Kind } from './programs.ts';
import type { Write } from './writes.ts';
import { bucketWrites, damage, reindex, removals, revertPrefix } from './writes.ts';

export interface Load {
  readonly name: string;
  readonly writers: readonly (readonly [Kind, readonly Write[]])[];
  /** Whether every put covers every index, so that no record may be marked or a duplicate. */
  readonly isCovered?: true;
  readonly destroysEntries?: true;
  /** Whether a backup from the middle of the round replaces the data at its end. */
  readonly restores?: true;
  /** Whether an operator drops an index that is in use, beside the writers and the fault. */
  readonly rebuilds?: true;
}

const covering = ['covering', bucketWrites] as const;
/** `reindex` marks a record whose stale entry it deletes, so the covered load has none. */
const reindexing = ['covering', [...bucketWrites, reindex]] as const;
const plain = ['plain', [...bucketWrites, ...removals, revertPrefix]] as const;

export const loads: readonly Load[] = [
  {
    name: 'covered',
    writers: [covering, covering, ['covering', [...bucketWrites, ...removals]]],
    isCovered: true,
  },
  {
    name: 'unaware',
    writers: [covering, ['knows-email', bucketWrites], ['knows-tags', bucketWrites], plain],
  },
  { name: 'reindex', writers: [reindexing, ['knows-email-and-team', [...bucketWrites, reindex]], plain] },
  { name: 'damage', writers: [covering, covering, ['plain', [...bucketWrites, ...damage]]], destroysEntries: true },
  { name: 'restore', writers: [covering, ['knows-tags', bucketWrites], plain], destroysEntries: true, restores: true },
  { name: 'rebuild', writers: [covering, ['knows-tags', bucketWrites], plain], destroysEntries: true, rebuilds: true },
];
