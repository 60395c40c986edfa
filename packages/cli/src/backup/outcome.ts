/** What `restore` and `verify` report about a backup. */
import type { BackupKind } from '@kvorum/client';
import { missingPagesText } from '@kvorum/client/internal';
import type { CommandContext } from '../command.ts';
import { exitStatus } from '../process/exit-status.ts';
import type { Report } from '../output/report.ts';
import { ok } from '../output/report.ts';
import { bytesToJson } from '../text/show-bytes.ts';
import { escapeControls } from '../text/terminal-text.ts';

export const KINDS: Readonly<Record<BackupKind, string>> = {
  snapshot: 'a snapshot',
  'per-partition': 'a per-partition backup',
};

/** Builds the report about a backup file. `missing` has the keys whose links have no pages in the file. */
export function outcomeOf(
  { output }: CommandContext,
  json: object,
  line: string,
  missing?: readonly Uint8Array[],
): Report {
  if (missing === undefined) return { json, lines: [ok(output, line)] };
  return {
    json: { ...json, missing: missing.map((key) => bytesToJson('key', key)) },
    lines: [`${line}, but ${escapeControls(missingPagesText(missing))}`],
    status: exitStatus.mismatch,
  };
}
