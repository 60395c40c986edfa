/** The command `restore`. */
import type { BackupKind, TokenReport } from '@kvorum/client';
import { IncompleteRestoreError } from '@kvorum/client';
import type { Summary } from '@kvorum/client/internal';
import { keyCounts, ON_SUMMARY } from '@kvorum/client/internal';
import { KvorumError } from '@kvorum/common';
import { SavedTextDecoder, UnsupportedEncoding } from '@kvorum/client/text/internal';
import { pluralize } from '@kvorum/common/internal';
import { tokenCounts, tokenNotices } from '../access/token-report.ts';
import type { Given } from '../arguments/command-arguments.ts';
import { checkCount } from '../arguments/command-arguments.ts';
import { sections } from '../arguments/command-spec.ts';
import type { CommandContext } from '../command.ts';
import { defineCommand } from '../command.ts';
import { ownDetail } from '../explain-error.ts';
import type { Report } from '../output/report.ts';
import { ok } from '../output/report.ts';
import { escapeControls } from '../text/terminal-text.ts';
import type { Word } from '../text/words.ts';
import { UsageError } from '../text/words.ts';
import { asPartialWrite } from '../process/partial-write.ts';
import { explainFileError } from '../backup/file-error.ts';
import { KINDS, outcomeOf } from '../backup/outcome.ts';
import type { Source } from '../backup/source.ts';
import { parseSource, sourceFlags, withBackup } from '../backup/source.ts';
import type { PartOptions } from '../partial-restore/options.ts';
import { parsePart, partFlags } from '../partial-restore/options.ts';

const SAMPLE_BYTES = 256;

export const restore = defineCommand({
  name: 'restore',
  section: sections.cluster,
  summary: 'restore a backup, or a part of it',
  arguments: [{ name: 'FILE', kind: 'text' }],
  flags: [
    { name: '--no-tokens', summary: "ignore the backup's tokens and revocations" },
    { name: '--no-quotas', summary: "ignore the backup's quotas" },
    { name: '--no-settings', summary: "ignore the backup's settings" },
    { name: '--restart-ttls', summary: 'count TTLs from now, which revives the expired keys' },
    { name: '--ttls-from-backup', summary: 'count TTLs from the backup and omit the expired keys; the default' },
    { name: '--abandon', summary: 'without FILE: end an unfinished restore, and delete all keys' },
    ...sourceFlags,
    ...partFlags,
  ],
  example: 'restore friday.kvorum',
  details: [
    'A whole restore needs an empty cluster, of any size and number of partitions. Nothing is written unless the',
    'whole file is intact. Key versions continue above the old ones.',
    'An admin’s restore sets the quotas, and the saved history and keyspace events unless you have changed them. It merges',
    'the tokens into a secured cluster: one that either side has revoked is revoked. Exit status 3 if it omits any of these.',
    'With --prefix or --database, it previews the differences and restores those keys into a live cluster. It skips',
    'keys that change after the preview, and then exits with status 3.',
    'FILE may also be a folder or s3://BUCKET/PATH, of which it takes the latest backup.',
    'The cluster refuses other clients until a whole restore ends. If it is interrupted, run it again with the same backup.',
    '',
    'With "-" as FILE the backup comes from standard input:',
    '  gunzip < friday.kvorum.gz | kvorum client restore -',
  ],
  ifUnknown: ownDetail,
  inNamespace: 'refused',
  hasForms: true,
  parse: (given, file) => (given.flags.has('--abandon') ? parseAbandon(given) : parseRestore(given, file)),
  run: async (command, context) => {
    if ('abandons' in command) return abandonRestore(context);
    if (command.part === undefined) return restoreBackup(command, context);
    return (await import('../partial-restore/restore-part.ts')).restorePart(command, command.part, context);
  },
});

interface RestoreCommand extends Source {
  /** Present for --no-tokens. */
  readonly tokens?: false;
  /** Present for --no-quotas. */
  readonly quotas?: false;
  /** Present for --no-settings. */
  readonly settings?: false;
  /** Present for --restart-ttls. */
  readonly restartTtls?: true;
  /** Present for a partial restore, which prints as it goes. */
  readonly part?: PartOptions;
  readonly mode?: 'foreground';
}

function parseAbandon({ spec, flags, operands }: Given): Pick<RestoreCommand, 'mode'> & { readonly abandons: true } {
  const other = spec.flags.find(({ name }) => name !== '--abandon' && flags.has(name));
  if (other !== undefined || operands.length > 0)
    throw new UsageError(`--abandon deletes all data of the unfinished restore, and takes no ${other?.name ?? 'FILE'}`);
  return { abandons: true };
}

async function abandonRestore({ client, output, timeoutMs, signal }: CommandContext): Promise<Report> {
  await client.cluster.abandonRestore({ timeoutMs, signal });
  const lines = [ok(output, 'the restore is abandoned, and its data is deleted')];
  return { json: { command: 'restore', abandoned: true }, lines, hasWritten: true };
}

function parseRestore(given: Given, file: Word): RestoreCommand {
  checkCount(given, 1, 'restore FILE');
  if (given.flags.has('--restart-ttls') && given.flags.has('--ttls-from-backup'))
    throw new UsageError('--restart-ttls and --ttls-from-backup contradict each other; pass one of them');
  const part = parsePart(given);
  return {
    ...parseSource(given, file),
    ...(part && { part, mode: 'foreground' }),
    ...(given.flags.has('--no-tokens') && { tokens: false }),
    ...(given.flags.has('--no-quotas') && { quotas: false }),
    ...(given.flags.has('--no-settings') && { settings: false }),
    ...(given.flags.has('--restart-ttls') && { restartTtls: true }),
  };
}

async function restoreBackup(command: RestoreCommand, context: CommandContext): Promise<Report> {
  const { tokens, quotas, settings, restartTtls } = command;
  let { file } = command;
  const { client, timeoutMs, signal } = context;
  const name = file === '-' ? 'standard input' : file;
  const onProgress = (restored: number): void => context.onProgress(`restore: ${pluralize(restored, 'key')}`);
  let report: TokenReport | undefined;
  const onTokens = (each: TokenReport): void => {
    report = each;
  };
  let kind: BackupKind | undefined;
  let warning: string | undefined;
  const onKind = (...reported: [BackupKind, string?]): void => {
    [kind, warning] = reported;
  };
  let summary: Summary | undefined;
  const onSummary = (reported: Summary): void => {
    summary = reported;
    context.print({ warning: summary.warning });
    for (const { part, message } of summary.omissions ?? [])
      // The report itself names the missing keys.
      if (part !== 'keys' && part !== 'collections') context.print({ warning: escapeControls(message) });
  };
  let start: Uint8Array = new Uint8Array();
  async function* sampled(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, undefined> {
    const isSecondPass = start.length > 0;
    try {
      for await (const chunk of chunks) {
        if (start.length < SAMPLE_BYTES) start = Buffer.concat([start, chunk]);
        yield chunk;
      }
    } catch (error) {
      throw isSecondPass ? asPartialWrite(error, `cannot read ${name}`) : error;
    }
  }
  const reportOf = (): Report => {
    const { keys = 0, userKeys = 0, expired, missing, omissions = [], settings: restored, reset = [] } = summary ?? {};
    const parts = omissions.map(({ part }) => part);
    const origin = kind ? `, from ${KINDS[kind]}` : '';
    const omitted = expired ? `; ${pluralize(expired, 'key')} had expired` : '';
    const settingsNotices = restored?.length ? [`restored the settings: ${restored.join(', ')}`] : [];
    const hasWarnedOfTokens = report?.status === 'omitted' && parts.includes('tokens');
    if (reset.length > 0)
      settingsNotices.push(escapeControls(`undid the settings of an earlier restore: ${reset.join(', ')}`));
    return {
      ...(warning !== undefined && { warning }),
      notices: [...settingsNotices, ...(hasWarnedOfTokens ? [] : tokenNotices(report))],
      hasWritten: true,
      ...outcomeOf(
        context,
        {
          command: 'restore',
          file,
          ...keyCounts(keys, userKeys),
          expired,
          kind,
          tokens: report,
          settings: restored,
          reset: reset.length > 0 ? reset : undefined,
          omitted: parts.length > 0 ? parts : undefined,
        },
        `${pluralize(userKeys, 'key')}${tokenCounts(report)}${origin}${omitted}`,
        { missing, other: parts.length > 0 ? `the restore is incomplete (${parts.join(', ')})` : undefined },
      ),
    };
  };
  try {
    await withBackup(command, context, (read, chosen) => {
      file = chosen;
      const reports = { onProgress, onTokens, onKind, [ON_SUMMARY]: onSummary };
      return client.restore(() => sampled(read()), {
        timeoutMs,
        signal,
        tokens,
        quotas,
        settings,
        restartTtls,
        ...reports,
      });
    });
    return reportOf();
  } catch (error) {
    if (error instanceof IncompleteRestoreError) return reportOf();
    if (!(error instanceof KvorumError)) throw explainFileError(error, `cannot read ${name}`);
    const { code, outcome } = error;
    const isForImport = code === 'bad-request' && isText(start);
    const message = isForImport
      ? `it is text, not a backup; to load JSON or CSV, run: kvorum client import ${file}`
      : error.detail;
    throw new KvorumError(code, `${name} was not restored: ${message}`, { cause: error, outcome });
  }
}

/** Every backup has control characters in its first block. */
function isText(start: Uint8Array): boolean {
  try {
    return /^[\P{Cc}\t\r\n]+$/u.test(new SavedTextDecoder().decode(start.subarray(0, SAMPLE_BYTES), true));
  } catch (error) {
    if (error instanceof UnsupportedEncoding) return false;
    throw error;
  }
}
