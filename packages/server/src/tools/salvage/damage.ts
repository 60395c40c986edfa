/** The corruption that a salvage has met and worked around. State: a sentence for each finding. */
import { DecodeError } from '@kvorum/common';
import { CorruptRecord } from '../../core/storage/storage-ports.ts';

export function isCorruption(error: unknown): error is CorruptRecord | DecodeError {
  return error instanceof CorruptRecord || error instanceof DecodeError;
}

export class Damage {
  readonly #findings = new Set<string>();

  get findings(): string[] {
    return [...this.#findings];
  }

  /** Returns the result of `read`, or undefined if that finds corruption in the directory. */
  async unlessCorrupt<Result>(directory: string, read: () => Result | Promise<Result>): Promise<Result | undefined> {
    try {
      return await read();
    } catch (error) {
      if (!isCorruption(error)) throw error;
      const finding = error.message;
      this.#findings.add(finding.includes(directory) ? finding : `${directory}: ${finding}`);
      return undefined;
    }
  }
}
