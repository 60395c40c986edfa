/**
 * The SCRUB file, which keeps the schedule and the findings of scrubs across restarts. It is no node record, because it
 * must be written while the process fails, and when the node records are damaged themselves.
 */
import { readFileSync, renameSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { ScrubStatus } from '@kvorum/common/internal';
import { fieldsOf, scrubStatusOf } from '@kvorum/common/internal';
import { syncDirectory } from '../sync-directory.ts';

export interface ScrubRecord extends Pick<ScrubStatus, 'cleanAtMs' | 'damage' | 'lastRebuild'> {
  /** When the last pass ended, or else when the directory got its format. */
  readonly endedAtMs: number;
}

const NAME = 'SCRUB';

/** `logId` names the present WAL. Each repair begins another one, which voids the damage that was recorded before. */
export function readScrubRecord(directory: string, logId: number): ScrubRecord {
  try {
    const stored = fieldsOf<ScrubRecord & { logId: number }>(
      JSON.parse(readFileSync(path.join(directory, NAME), 'utf8')),
    );
    const { cleanAtMs, damage, lastRebuild } = scrubStatusOf(stored);
    const endedAtMs = typeof stored.endedAtMs === 'number' ? stored.endedAtMs : 0;
    return { endedAtMs, cleanAtMs, lastRebuild, damage: stored.logId === logId ? damage : [] };
  } catch (error) {
    // An unreadable file makes a pass due, which finds again what the file has lost.
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') return { endedAtMs: 0, damage: [] };
    const format = statSync(path.join(directory, 'FORMAT'), { throwIfNoEntry: false });
    return { endedAtMs: Math.floor(format?.mtimeMs ?? 0), damage: [] };
  }
}

/** Throws the system's error. Only damage is worth blocking the event loop for a sync. */
export function writeScrubRecord(directory: string, logId: number, record: ScrubRecord): void {
  const file = path.join(directory, NAME);
  const flush = record.damage.length > 0;
  writeFileSync(`${file}.new`, `${JSON.stringify({ logId, ...record })}\n`, { mode: 0o600, flush });
  renameSync(`${file}.new`, file);
  if (flush) syncDirectory(directory);
}
