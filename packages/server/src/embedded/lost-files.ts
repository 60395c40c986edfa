/** Notices that a cleaner or a person has removed a file without which no new opener reaches the running server. */
import { lstatSync } from 'node:fs';

/** Returns the first file that is absent. Any other error says nothing about a file. */
export function findLost(files: readonly string[]): string | undefined {
  return files.find((file) => {
    try {
      return lstatSync(file, { throwIfNoEntry: false }) === undefined;
    } catch {
      return false;
    }
  });
}
