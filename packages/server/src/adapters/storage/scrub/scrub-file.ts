/**
 * The SCRUB file, which keeps the schedule, progress and findings of scrubs across restarts. It is no node record,
 * because it must be written while the process fails, and when the node records are damaged themselves.
 *
 * Format: one JSON object in UTF-8, with times in milliseconds since the Unix epoch. If the file is unreadable, the
 * node logs `scrub.forgotten`, and a scrub is due.
 * - `logId`: the id of the WAL. With another WAL, `damage` and `position` are void.
 * - `endedAtMs`: the end of the last scrub.
 * - `cleanAtMs` (optional): the end of the last clean scrub.
 * - `damage`: a list of `part` (`records`, `log` or `state`) and `finding`.
 * - `lastRebuild` (optional): `atMs`, and the `damage` that caused the rebuild.
 * - `position` (optional): the `part`, the next `key` in hexadecimal, and the `bytes` read of an unfinished scrub. In
 *   the part `log`, a key is a segment's number in decimal digits.
 */
import { readFileSync, renameSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { Logger } from '@kvorum/common';
import type { ScrubStatus } from '@kvorum/common/internal';
import { fieldsOf, scrubStatusOf } from '@kvorum/common/internal';
import { syncDirectory } from '../sync-directory.ts';

/** How far a pass has got without finding a fault. */
export interface ScrubPosition {
  readonly part: string;
  /** The first key of the part that is still to be read, in hexadecimal. */
  readonly key: string;
  readonly bytes: number;
}

export interface ScrubRecord extends Pick<ScrubStatus, 'cleanAtMs' | 'damage' | 'lastRebuild'> {
  /** When the last pass ended, or else when the directory got its format. */
  readonly endedAtMs: number;
  /** Where the unfinished pass continues after a restart. */
  readonly position?: ScrubPosition | undefined;
}

const NAME = 'SCRUB';
const PARTS = new Set(['records', 'log', 'state']);

/** `logId` names the present WAL. Each repair begins another one, which voids the recorded damage and position. */
export function readScrubRecord(directory: string, logId: number, logger?: Logger): ScrubRecord {
  try {
    const text = new TextDecoder().decode(readFileSync(path.join(directory, NAME)));
    const stored = fieldsOf<ScrubRecord & { logId: number }>(JSON.parse(text));
    const { cleanAtMs, damage, lastRebuild } = scrubStatusOf(stored);
    const { endedAtMs } = stored;
    if (typeof endedAtMs !== 'number') throw new Error('endedAtMs is not a number');
    // No pass would ever clear such damage.
    if (damage.some(({ part }) => !PARTS.has(part))) throw new Error('it lists damage in an unknown part');
    if (stored.logId !== logId) return { endedAtMs, cleanAtMs, lastRebuild, damage: [] };
    return { endedAtMs, cleanAtMs, lastRebuild, damage, position: positionOf(stored.position) };
  } catch (error) {
    // An unreadable file makes a pass due, which finds again what the file has lost.
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') {
      const cause = error instanceof SyntaxError ? 'it is not JSON in UTF-8' : (error as Error).message;
      const remedy = 'earlier findings are forgotten, so run "kvorum cluster scrub"';
      logger?.warn(`cannot read ${path.join(directory, NAME)}: ${cause}; ${remedy}`, { event: 'scrub.forgotten' });
      return { endedAtMs: 0, damage: [] };
    }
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

function positionOf(value: unknown): ScrubPosition | undefined {
  const { part, key, bytes } = fieldsOf<ScrubPosition>(value);
  if (typeof part !== 'string' || typeof key !== 'string' || typeof bytes !== 'number') return undefined;
  return { part, key, bytes };
}
