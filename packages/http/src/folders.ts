/**
 * Collapses a listing into folders. A folder is the start of a key, up to and including the first separator after the
 * prefix. The indexes of a bucket form a folder too.
 *
 * Invariant: the scan restarts behind each folder, so the work does not depend on the number of keys in it.
 */
import { indexSeparatorAfter } from '@kvorum/client/internal';
import { keysWith } from '@kvorum/common';

export interface Folder {
  readonly folder: Uint8Array;
}

interface Options {
  readonly prefix: Uint8Array | undefined;
  readonly separator: Uint8Array;
  /** The last key or folder of the previous page. `scan` must start after it. */
  readonly cursor: Uint8Array | undefined;
}

/** `scan` returns the keys under the prefix in order, starting at `from`. */
export async function* withFolders<Entry extends { readonly key: Uint8Array }>(
  scan: (from: Uint8Array) => AsyncIterable<Entry>,
  { prefix, separator, cursor }: Options,
): AsyncGenerator<Entry | Folder> {
  const separators = [separator, indexSeparatorAfter(prefix ?? new Uint8Array())];
  const folderOf = (key: Uint8Array): Uint8Array | undefined => {
    const ends = separators.flatMap((each) => {
      const at = Buffer.from(key).indexOf(each, prefix?.length);
      return at === -1 ? [] : [at + each.length];
    });
    return ends.length === 0 ? undefined : Uint8Array.from(key.subarray(0, Math.min(...ends)));
  };
  let folder = cursor && folderOf(cursor);
  do {
    const from = folder === undefined ? new Uint8Array() : keysWith(folder).end;
    if (from === undefined) return;
    folder = undefined;
    for await (const entry of scan(from)) {
      folder = folderOf(entry.key);
      yield folder === undefined ? entry : { folder };
      if (folder !== undefined) break;
    }
  } while (folder !== undefined);
}
