import { expandHome } from '../process/home-path.ts';
import { showBytes, textOf } from '../text/show-bytes.ts';
import type { Word } from '../text/words.ts';
import { UsageError, verbatim } from '../text/words.ts';

/** The path that a word names. An argument has no escapes here, so a Windows path needs no care. */
export function fileNameOf(word: Word): string {
  const { bytes } = verbatim(word);
  const name = textOf(bytes);
  if (name === undefined || name.includes('\0')) {
    throw new UsageError(`${showBytes(bytes)} is not a valid file name; single quotes keep its backslashes`);
  }
  return expandHome(name);
}
