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
import { retryIfHeld } from '@kvorum/client/held-files/internal';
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

/** State: the newest record, until it has replaced the file. A save that waits for a held file stores that record. */
export class ScrubFileWriter {
  readonly #directory: string;
  #pending: { readonly text: string; readonly flush: boolean; isWritten: boolean } | undefined;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Rejects with the system's error. Only damage is worth blocking the event loop for a sync. */
  save(logId: number, record: ScrubRecord): Promise<void> {
    const text = `${JSON.stringify({ logId, ...record })}\n`;
    this.#pending = { text, flush: record.damage.length > 0, isWritten: false };
    return retryIfHeld(() => this.#replaceFile());
  }

  #replaceFile(): void {
    const pending = this.#pending;
    if (pending === undefined) return;
    const file = path.join(this.#directory, NAME);
    // A scanner would hold the file again after each write.
    if (!pending.isWritten) writeFileSync(`${file}.new`, pending.text, { mode: 0o600, flush: pending.flush });
    pending.isWritten = true;
    renameSync(`${file}.new`, file);
    this.#pending = undefined;
    if (pending.flush) syncDirectory(this.#directory);
  }
}

function positionOf(value: unknown): ScrubPosition | undefined {
  const { part, key, bytes } = fieldsOf<ScrubPosition>(value);
  if (typeof part !== 'string' || typeof key !== 'string' || typeof bytes !== 'number') return undefined;
  return { part, key, bytes };
}
