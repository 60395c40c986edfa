/**
 * The command `import`: checks the whole input, then writes it.
 */
import { KvorumError } from '@kvorum/common';
import { isRefusedCall, pluralize } from '@kvorum/common/internal';
import type { CommandContext } from '../command.ts';
import { layoutOf } from '../command.ts';
import type { ImportCommand } from './options.ts';
import { exitStatus } from '../process/exit-status.ts';
import { fileFault } from '../process/file-fault.ts';
import { readOnce } from '../input/input-file.ts';
import type { Report } from '../output/report.ts';
import { bytesToJson } from '../text/show-bytes.ts';
import { UsageError } from '../text/words.ts';
import { asPartialWrite } from '../process/partial-write.ts';
import { withRestartedTtl } from './entry-expiry.ts';
import { EntrySpool } from './entry-spool.ts';
import type { Entry, Findings } from './entry.ts';
import { BadInput, quote } from './entry.ts';
import { findDuplicates } from './find-duplicates.ts';
import { relativeKey } from './redis/key-prefix.ts';
import type { Parsed } from './read-entries.ts';
import { readEntries } from './read-entries.ts';
import { FileCollections } from './redis/file-collections.ts';
import type { Write } from './write-entries.ts';
import { plainWrite, Tally, writeEntries } from './write-entries.ts';

const DUPLICATES_NAMED_MAX = 10;
/** Progress is shown at each percent, and at least this often. */
const PROGRESS_KEYS = 10_000;

export async function importKeys(command: ImportCommand, context: CommandContext): Promise<Report> {
  const { client, timeoutMs, signal } = context;
  const spool = new EntrySpool(command.keyPrefix);
  const tally = new Tally();
  let shownPercent = -1;
  const onProgress = (): void => {
    const percent = Math.floor((100 * tally.done) / spool.count);
    if (percent === shownPercent && tally.done % PROGRESS_KEYS !== 0) return;
    shownPercent = percent;
    context.onProgress(`import: ${tally.done} of ${pluralize(spool.count, 'key')} (${percent}%)`);
  };
  let isWriting = false;
  try {
    const parsed = await check(command, spool, context);
    const layout = await layoutOf(context);
    // A cluster without TTLs refuses this read, before any key is written.
    if (spool.keyWithTtl !== undefined)
      await client.ttl(spool.keyWithTtl, { timeoutMs, signal }).catch(unlessForbidden);
    isWriting = !command.dryRun;
    const collections = new FileCollections(spool, tally, command, layout, context);
    const writes = async function* (): AsyncIterable<Iterable<Write>> {
      for await (const entries of spool.read(signal))
        yield entries.filter((entry) => !collections.take(entry)).map((entry) => plainWrite(entry, command, context));
      yield collections.writes();
    };
    await writeEntries(writes(), tally, context, onProgress);
    return report(command, { ...parsed, warnings: [...parsed.warnings, ...collections.warnings()] }, tally);
  } catch (error) {
    const cause = signal.aborted ? new KvorumError('cancelled', 'the import was cancelled') : error;
    if (!isWriting) throw explain(cause, command);
    throw explainPartial(asPartialWrite(cause, 'cannot read the temporary copy of the input'), tally, spool.count);
  } finally {
    await spool.close();
  }
}

async function check(command: ImportCommand, spool: EntrySpool, context: CommandContext): Promise<Parsed> {
  const flush = (): Promise<void> => {
    context.signal.throwIfAborted();
    context.onProgress(`import: checked ${pluralize(spool.count, 'key')}`);
    return spool.flush();
  };
  let undated = 0;
  const add = (entry: Entry): void => {
    if (entry.ttlMs !== undefined && entry.expiresAtMs === undefined) undated += 1;
    spool.add(command.restartTtls ? withRestartedTtl(entry) : entry);
  };
  const parsed = await readEntries(readOnce(command.file, context), command, { add, flush });
  await refuseDuplicates(command, spool, context.signal);
  // Only JSON Lines can be an export of format 1, whose TTLs were running when it was written.
  if (undated === 0 || command.restartTtls || parsed.format !== 'jsonl') return parsed;
  const warning = `the file has no deadline for ${pluralize(undated, 'key')} with a TTL, which therefore counts from now`;
  return { ...parsed, warnings: [...parsed.warnings, warning] };
}

async function refuseDuplicates(command: ImportCommand, spool: EntrySpool, signal: AbortSignal): Promise<void> {
  const duplicates = await findDuplicates(spool, DUPLICATES_NAMED_MAX + 1, signal);
  const [first] = duplicates;
  if (first === undefined) return;
  const named = duplicates
    .slice(0, DUPLICATES_NAMED_MAX)
    .map(({ key, lines }) => `${quote(relativeKey(command.keyPrefix, key))} (lines ${lines.join(' and ')})`);
  const more = duplicates.length > DUPLICATES_NAMED_MAX ? ' and more' : '';
  const cause = `duplicate key${named.length > 1 ? 's' : ''} ${named.join(', ')}${more}; keep one entry for each key`;
  throw new BadInput(first.lines[1], cause);
}

/** A token may be allowed to write keys that it cannot read. */
function unlessForbidden(error: unknown): void {
  if (!(error instanceof KvorumError) || error.code !== 'forbidden') throw error;
}

function explain(error: unknown, { file }: ImportCommand): unknown {
  const name = file === '-' ? 'standard input' : file;
  if (error instanceof BadInput) return new UsageError(`${name}: ${error.message}; nothing was written`);
  if (!isRefusedCall(error)) return error;
  const hint = file.startsWith('@') ? '; name the file without "@"' : '';
  return new UsageError(`cannot read ${name}: ${fileFault(error)}${hint}`);
}

export function explainPartial(error: unknown, { done, written }: Tally, total: number): unknown {
  if (!(error instanceof KvorumError)) return error;
  const { code } = error;
  const outcome = written > 0 || code === 'cancelled' ? 'unknown' : error.outcome;
  const progress = `${done} of ${pluralize(total, 'key')} were processed: run the import again to complete it`;
  return new KvorumError(code, `${error.detail}; ${outcome === 'unknown' ? progress : 'nothing was written'}`, {
    cause: error,
    outcome,
    symptom: error.symptom,
  });
}

export function report(
  { file, dryRun }: ImportCommand,
  {
    format,
    warnings,
    omissions,
    leased = 0,
  }: Findings & { readonly format: string | undefined; readonly leased?: number },
  tally: Tally,
  fromRedis?: Readonly<Record<'leftOut' | 'gone' | 'changed', number>>,
): Report {
  const { leftOut = tally.missing.length + leased, changed = 0 } = fromRedis ?? {};
  const { written, unchanged, kept, keptNames, replaced, expired, unusedTtls } = tally;
  const keys = tally.done + leased;
  const skipped = kept + tally.missing.length + tally.omitted + leased;
  const isExact = kept + leftOut + changed + omissions.length === 0;
  const counts = [
    `${pluralize(written, 'key')} ${dryRun ? 'would be imported' : 'imported'}${format ? ` from ${format}` : ''}`,
    ...(replaced > 0 ? [`${replaced} of them overwritten`] : []),
    ...(unchanged > 0 ? [`${unchanged} unchanged`] : []),
    ...(kept > 0 ? [`${skipped - leased} skipped`] : []),
    ...(expired > 0 ? [`${expired} expired`] : []),
    ...(leftOut > 0 ? [`${leftOut} left out`] : []),
    ...(changed > 0 ? [`${changed} changed at the source`] : []),
  ];
  const names = `${keptNames.join(', ')}${kept > keptNames.length ? ' and more' : ''}`;
  const conflict = `${kept === 1 ? '1 key exists' : `${kept} keys exist`} with another value: ${names}; --overwrite replaces existing keys`;
  const ttls = `the TTL in the ${fromRedis ? 'source' : 'file'} was not applied to ${pluralize(unusedTtls, 'unchanged key')}; --overwrite applies it`;
  const expiry = `${pluralize(expired, 'key')} expired after the file was written; --restart-ttls counts TTLs from now`;
  const notices = [
    ...warnings,
    ...omissions,
    ...(expired > 0 ? [expiry] : []),
    ...(unusedTtls > 0 ? [ttls] : []),
    ...(kept > 0 ? [conflict] : []),
  ];
  return {
    json: {
      command: 'import',
      file,
      format,
      dryRun,
      keys,
      written,
      unchanged,
      skipped,
      ...fromRedis,
      ...(expired > 0 && { expired }),
      ...(tally.missing.length > 0 && { missing: tally.missing.map((key) => bytesToJson('key', key)) }),
      warnings: notices,
    },
    lines: [`${dryRun ? 'dry run: ' : isExact ? 'OK ' : ''}${counts.join(', ')}`],
    notices,
    hasWritten: written > 0 && !dryRun,
    status: !isExact && !dryRun ? exitStatus.mismatch : exitStatus.done,
  };
}
