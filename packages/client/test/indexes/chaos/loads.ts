/** The mixes of writers. Each round has one, and programs that look records up. */
import { migrate } from './migrations.ts';
import type { Kind } from './programs.ts';
import type { Write } from './writes.ts';
import { bucketWrites, damage, exportAndImport, put, reindex, removals, revert, revertPrefix, swap } from './writes.ts';

export interface Load {
  readonly name: string;
  readonly writers: readonly (readonly [Kind, readonly Write[]])[];
  /** Default: two covering programs. */
  readonly readers?: readonly Kind[];
  /** The copies of indexes that must be ready at the end, if the programs have several texts of a function. */
  readonly copies?: number;
  /** Whether every writer has a unique index of the addresses, so that they share none on which they agree. */
  readonly claimsEmails?: true;
  /** Whether any function may get the first copy of an index, whose stored keys then cannot be checked. */
  readonly mixesCopies?: true;
  /** Whether every put covers every index, so that no record may be marked or a duplicate. */
  readonly isCovered?: true;
  readonly destroysEntries?: true;
  /** Whether a backup from the middle of the round replaces the data at its end. */
  readonly restores?: true;
  /** Whether an operator drops an index that is in use, beside the writers and the fault. */
  readonly rebuilds?: true;
  /** Whether an import may delete a marker during a build, or bring back that of an unfinished one. */
  readonly replacesMarkers?: true;
  /** Whether the table of registrations is full, so that no index is ever ready. */
  readonly lacksRoom?: true;
}

const covering = ['covering', bucketWrites] as const;
/** `reindex` marks a record whose stale entry it deletes, so the covered load has none. */
const reindexing = ['covering', [...bucketWrites, reindex]] as const;
const plain = ['plain', [...bucketWrites, ...removals, revertPrefix]] as const;
/** The check of migrations takes a stamp that recurs for the work of a step. */
const migrating = [...bucketWrites.filter((write) => write !== revert), migrate, migrate, migrate];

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
  {
    name: 'import',
    writers: [covering, covering, ['plain', [put, exportAndImport]]],
    destroysEntries: true,
    replacesMarkers: true,
  },
  {
    name: 'migrate',
    writers: [
      ['covering', migrating],
      ['covering', migrating],
      ['plain', migrating],
    ],
  },
  {
    name: 'unready',
    writers: [covering, ['plain', [put, swap, swap]], ['plain', [swap]]],
    destroysEntries: true,
    lacksRoom: true,
  },
  {
    name: 'reworded',
    writers: [covering, ['reworded', bucketWrites], plain],
    readers: ['covering', 'reworded'],
    copies: 3,
  },
  {
    name: 'changed',
    writers: [covering, ['changed', bucketWrites], ['branched', bucketWrites]],
    readers: ['covering', 'changed', 'branched'],
    copies: 7,
    claimsEmails: true,
    destroysEntries: true,
  },
  {
    name: 'mixed',
    writers: [
      ['reworded', bucketWrites],
      ['changed', bucketWrites],
      ['plain', [put, exportAndImport]],
    ],
    readers: ['covering', 'changed'],
    destroysEntries: true,
    replacesMarkers: true,
    mixesCopies: true,
  },
];
