/**
 * The remedy for a data directory that cannot be used where it is. A member that starts on an empty directory is a new
 * node: it has lost its data, and may form a second cluster. So only a node without data is told to choose another one.
 */
import { readdirSync } from 'node:fs';
import path from 'node:path';

export function elsewhere(dataDir: string): string {
  return mayHoldData(dataDir)
    ? 'move the whole directory, and name its new place in --data-dir'
    : 'choose another --data-dir';
}

function mayHoldData(dataDir: string): boolean {
  try {
    return readdirSync(path.join(dataDir, 'records')).length > 0;
  } catch (error) {
    return ['EACCES', 'EPERM', 'EIO'].includes((error as NodeJS.ErrnoException).code ?? '');
  }
}
