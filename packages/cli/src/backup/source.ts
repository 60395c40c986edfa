/** Turns the argument of `restore` or `verify` into the bytes of a backup. */
import type { Given } from '../arguments/command-arguments.ts';
import type { CommandContext } from '../command.ts';
import { fileNameOf } from '../input/file-name.ts';
import { readRepeatedly } from '../input/input-file.ts';
import type { Word } from '../text/words.ts';
import type { FlagSpec } from '../arguments/command-spec.ts';

export interface Source {
  /** The file "-" is standard input. */
  readonly file: string;
}

export const sourceFlags: readonly FlagSpec[] = [];

export function parseSource(_given: Given, file: Word): Source {
  return { file: fileNameOf(file) };
}

/** `use` gets the chosen backup and its name. It must finish the first pass before it begins another. */
export function withBackup<T>(
  source: Source,
  context: CommandContext,
  use: (read: () => AsyncIterable<Uint8Array>, file: string) => Promise<T>,
): Promise<T> {
  return readRepeatedly(source.file, context, (read) => use(read, source.file));
}
