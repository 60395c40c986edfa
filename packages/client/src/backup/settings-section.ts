/**
 * Writes the section of a backup that has the cluster's settings. Their read is logged, unlike those of the keys, and a
 * cluster that can no longer write needs its backup most.
 *
 * Invariant: the read runs beside the export, delays the backup by one timeout at most, and never fails it.
 */
import { KvorumError } from '@kvorum/common';
import type { SavedSettings } from '../core/backup-settings.ts';
import { settingsBlocks } from '../core/backup-settings.ts';
import { encodeBlock } from './backup-file.ts';

const NOT_ADMIN = "only an admin can back them up; use an admin's token, or --no-settings (settings: false)";

/** Begins the read at once. The generator yields the blocks, or returns a warning if the settings cannot be read. */
export function beginSettingsSection(
  read: () => Promise<SavedSettings>,
): AsyncGenerator<Uint8Array, string | undefined, undefined> {
  let hasFailed = false;
  const first = read();
  first.catch(() => (hasFailed = true));
  async function* section(): AsyncGenerator<Uint8Array, string | undefined, undefined> {
    try {
      // The export may have outlasted an outage.
      yield* settingsBlocks(await (hasFailed ? read() : first)).map(encodeBlock);
      return undefined;
    } catch (error) {
      if (!(error instanceof KvorumError) || error.code === 'cancelled' || error.code === 'closed') throw error;
      const cause = error.code === 'forbidden' ? NOT_ADMIN : error.detail;
      return `the backup has all keys, but not the settings of the history and of keyspace events: ${cause}`;
    }
  }
  return section();
}
