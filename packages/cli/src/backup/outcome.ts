/** What `backup`, `restore` and `verify` report about a backup. */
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

/** What a backup or a restore lacks. */
export interface Gaps {
  /** The keys whose links have no pages in the file. */
  readonly missing?: readonly Uint8Array[] | undefined;
  /** Says in a few words that something else is missing. */
  readonly other?: string | undefined;
}

/** Builds the report about a backup file. */
export function outcomeOf({ output }: CommandContext, json: object, line: string, { missing, other }: Gaps): Report {
  const gap = missing === undefined ? other : escapeControls(missingPagesText(missing));
  if (gap === undefined) return { json, lines: [ok(output, line)] };
  return {
    json: { ...json, isIncomplete: true, missing: missing?.map((key) => bytesToJson('key', key)) },
    lines: [`${line}, but ${gap}`],
    status: exitStatus.mismatch,
  };
}
