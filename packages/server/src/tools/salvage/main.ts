/** `kvorum server salvage DIR... --output FILE`: its flags, progress, signals and exit status. */
import { constants } from 'node:os';
import { Command } from 'commander';
import { writeNewFile } from '@kvorum/client/new-file';
import { escapeControls } from '../../adapters/logs/escape-controls.ts';
import { explainError, isOutOfSpace } from '../../adapters/storage/system-error.ts';
import { gapsOf, inDoubtFileOf, inDoubtLines, reportJson, reportLines } from './report.ts';
import type { SalvageOptions } from './salvage.ts';
import { salvage } from './salvage.ts';

const exitStatus = { complete: 0, nothingWritten: 1, incomplete: 3, partlyWritten: 4, signalled: 128 };
const PROGRESS_INTERVAL_MS = 2000;

export async function main(): Promise<void> {
  const command = new Command('kvorum server salvage')
    .description(
      'Turns the data directories of stopped servers into a backup, even without a quorum, and reports what may be ' +
        'missing or torn. It takes each partition from its newest intact replica, and changes no directory.',
    )
    .argument('<dir...>', 'the --data-dir of every surviving server of one cluster')
    .requiredOption('-o, --output <file>', 'the backup to write, which must not exist')
    .option('--allow-partial', 'if a partition has no intact replica, save what is still readable')
    .option('--tokens', 'include the access tokens, although recent revocations may be missing')
    .option('--json', 'print the report as one JSON object')
    .addHelpText(
      'after',
      '\nExit status: 0 the backup has every acknowledged write; 3 it was written, but may lack some;\n' +
        '1 an error, and nothing was written; 4 an error after the backup was written.',
    )
    .parse(process.argv.slice(3), { from: 'user' });
  const flags = command.opts<SalvageOptions & { json?: boolean }>();

  const stop = new AbortController();
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
    process.once(name, () => stop.abort(exitStatus.signalled + constants.signals[name]));
  const { signal } = stop;
  const salvaged = await salvage(command.args, { ...flags, signal, onProgress: progressPrinter() }).catch(
    (error: Error) => {
      tell(`nothing was written: ${signal.aborted ? 'it was interrupted' : explain(error)}`);
      process.exitCode = signal.aborted ? Number(signal.reason) : exitStatus.nothingWritten;
    },
  );
  if (salvaged === undefined) return;

  process.exitCode = gapsOf(salvaged).length === 0 ? exitStatus.complete : exitStatus.incomplete;
  if (salvaged.inDoubt.length > 0) {
    const file = inDoubtFileOf(flags.output);
    await writeNewFile(file, inDoubtLines(salvaged.inDoubt)).catch((error: Error) => {
      tell(`the backup was written, but not ${file}: ${explain(error)}`);
      process.exitCode = exitStatus.partlyWritten;
    });
  }
  const lines =
    flags.json === true ? [JSON.stringify(reportJson(salvaged))] : reportLines(salvaged).map(escapeControls);
  process.stdout.write(`${lines.join('\n')}\n`);
}

function explain(error: NodeJS.ErrnoException): string {
  if (isOutOfSpace(error)) return 'the disk is full; free some space, or choose an --output on another volume';
  if (error.code === 'EACCES')
    return `no permission for ${error.path}; run as a user who can read the directories and write the output`;
  return explainError(error);
}

function progressPrinter(): (progress: string) => void {
  let printedMs = performance.now();
  return (progress) => {
    if (performance.now() - printedMs < PROGRESS_INTERVAL_MS) return;
    printedMs = performance.now();
    tell(progress);
  };
}

function tell(text: string): void {
  process.stderr.write(`kvorum server salvage: ${escapeControls(text)}\n`);
}
