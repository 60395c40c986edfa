/**
 * The writes that a preview has shown, each with the versions that it saw.
 *
 * State: the writes in a temporary file, sorted by action and key. Deletes come first, since they free quota.
 */
import type { Version } from '@kvorum/common';
import { FileSorter } from '../scratch/file-sorter.ts';
import type { SavedValue } from './saved-part.ts';

const WRITE_ORDER = ['delete', 'overwrite', 'create'] as const;

export interface Write {
  readonly key: string;
  readonly action: (typeof WRITE_ORDER)[number];
  /** The key's version at the preview; 0 if it was absent. */
  readonly version: Version;
  /** The head of the key's large collection at the preview. An edit changes its version, and not the key's. */
  readonly head?: { readonly key: string; readonly version: Version } | undefined;
  /** The value to write; absent for a delete. */
  readonly saved?: SavedValue | undefined;
  /** The size of the saved value's pages, if it is a large collection. */
  readonly pagedBytes?: number | undefined;
}

/** A key that cannot get the state that was asked for. */
export interface Skip {
  readonly key: string;
  readonly action: 'skip';
  readonly reason: 'changed' | 'leased' | 'missing' | 'void';
}

/**
 * A key that stays, because it is as in the backup, the flags allow no write, no backup would hold it, or
 * its saved value has expired.
 */
export interface Keep {
  readonly key: string;
  readonly action: 'keep';
  readonly reason: 'equal' | 'differs' | 'extra' | 'leased' | 'expired';
}

export type Decision = Write | Skip | Keep;

export class Plan {
  readonly #sorter = new FileSorter();

  add({ key, ...write }: Write): Promise<void> {
    return this.#sorter.add([[`${WRITE_ORDER.indexOf(write.action)}${key}`, JSON.stringify(write)]]);
  }

  async *writes(): AsyncGenerator<Write, void, undefined> {
    for await (const entries of this.#sorter.read())
      for (const [key, write] of entries) yield { key: key.slice(1), ...(JSON.parse(write) as Omit<Write, 'key'>) };
  }

  close(): Promise<void> {
    return this.#sorter.close();
  }
}
