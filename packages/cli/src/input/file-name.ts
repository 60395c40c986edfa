import { expandHome } from '../process/home-path.ts';
import { showBytes, textOf } from '../text/show-bytes.ts';
import type { Word } from '../text/words.ts';
import { UsageError } from '../text/words.ts';

/** The path that a word names. */
export function fileNameOf({ bytes }: Word): string {
  const name = textOf(bytes);
  if (name === undefined || name.includes('\0')) {
    throw new UsageError(`${showBytes(bytes)} is not a valid file name; single quotes keep its backslashes`);
  }
  return expandHome(name);
}
