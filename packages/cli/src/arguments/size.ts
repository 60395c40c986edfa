/** Sizes in arguments. */
import { readSize, showSize } from '@kvorum/common/internal';
import { showBytes } from '../text/show-bytes.ts';
import type { Word } from '../text/words.ts';
import { UsageError } from '../text/words.ts';

/** Parses "512MiB" or "1.5GB" into whole bytes. `name` is the flag, for the message. */
export function parseSize(name: string, { text, bytes }: Word, min: number, max: number): number {
  const refuse = (rule: string): UsageError =>
    new UsageError(`${name} ${rule}, not "${showBytes(bytes)}"; nothing was applied`);
  const size = readSize(text);
  if (size === undefined) throw refuse('is a size with a unit, such as 512M, 2GiB or 10GB');
  if (size < min || size > max) throw refuse(`must be from ${showSize(min)} to ${showSize(max)}`);
  return size;
}
