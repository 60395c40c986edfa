/**
 * The command `kvorum migrate`.
 */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { MigrationError } from './errors.ts';
import { migrate } from './migrate.ts';

const help = `Usage: kvorum migrate DIR... --out FILE

Reads the LMDB data directories of a stopped cluster of release 0.0 and writes a backup for "kvorum client restore".
The backup contains every acknowledged write. A majority of each group suffices. The directories are never changed.
Directories of later releases need no migration.

  -o, --out FILE  the backup to write; it must not exist
  -h, --help      show this help

Example:
  kvorum migrate .kvorum/node-45678 .kvorum/node-45679 .kvorum/node-45680 --out kvorum.backup
  kvorum client restore kvorum.backup    (after starting a new cluster on empty directories)
`;

const STOP_SIGNALS = ['SIGINT', 'SIGTERM'];

interface Flags {
  readonly directories: readonly string[];
  readonly out: string;
}

/** Returns the exit status. */
export async function main(argv: readonly string[]): Promise<number> {
  let flags: Flags | 'help';
  try {
    flags = parseFlags(argv);
  } catch (error) {
    return fail(`${(error as Error).message}\n"kvorum migrate --help" explains the arguments`);
  }
  if (flags !== 'help') return run(flags);
  process.stdout.write(help);
  return 0;
}

function parseFlags(argv: readonly string[]): Flags | 'help' {
  const options = { out: { type: 'string', short: 'o' }, help: { type: 'boolean', short: 'h' } } as const;
  const { values, positionals } = parseArgs({ args: [...argv], options, allowPositionals: true });
  if (values.help === true) return 'help';
  if (positionals.length === 0) throw new Error('name the data directories of the stopped cluster');
  if (values.out === undefined || values.out === '') throw new Error('name the backup to write with --out FILE');
  return { directories: positionals, out: values.out };
}

async function run({ directories, out }: Flags): Promise<number> {
  const interruption = new AbortController();
  const interrupt = (): void => interruption.abort();
  for (const signal of STOP_SIGNALS) process.once(signal, interrupt);
  try {
    const keys = await migrate(directories, out, interruption.signal);
    for (const directory of directories) warnOfLaterData(directory);
    process.stdout.write(
      `Wrote ${keys} keys to ${out}. Start a new cluster on empty data directories, then run:\n` +
        `  kvorum client -s HOST:PORT restore '${path.resolve(out).replaceAll("'", "'\\''")}'\n`,
    );
    return 0;
  } catch (error) {
    if (interruption.signal.aborted) return fail('interrupted; no backup was written');
    if (error instanceof MigrationError) return fail(error.message);
    throw error;
  } finally {
    for (const signal of STOP_SIGNALS) process.off(signal, interrupt);
  }
}

function warnOfLaterData(directory: string): void {
  if (!existsSync(path.join(directory, 'records'))) return;
  process.stderr.write(
    `kvorum migrate: warning: a later release formed a second cluster in ${directory}, whose keys are not in this backup; ` +
      'to start that cluster, copy the directory without its *.mdb files\n',
  );
}

function fail(message: string): number {
  process.stderr.write(`kvorum migrate: ${message}\n`);
  return 1;
}
