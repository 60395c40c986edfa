/**
 * Collapses a listing into folders. A folder is the start of a key, up to and including the first separator after the
 * prefix.
 *
 * Invariant: the scan restarts behind each folder, so the work does not depend on the number of keys in it.
 */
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
  const folderOf = (key: Uint8Array): Uint8Array | undefined => {
    const at = Buffer.from(key).indexOf(separator, prefix?.length);
    return at === -1 ? undefined : Uint8Array.from(key.subarray(0, at + separator.length));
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
