/**
 * `history` and `revert`. At the prompt, `history` also lists the typed commands.
 */
import type { HistoryEntry } from '@kvorum/client';
import { encodeUtf8 } from '@kvorum/common';
import type { Given } from '../arguments/command-arguments.ts';
import { checkCount, numberFlag, wholeNumber } from '../arguments/command-arguments.ts';
import { keyArgument, sections, usageOf } from '../arguments/command-spec.ts';
import type { CommandContext } from '../command.ts';
import { connect, connectOnce, defineCommand } from '../command.ts';
import { parseDuration } from '../arguments/duration.ts';
import { patternHint } from '../text/hints.ts';
import { writeOnce } from '../writes/write-once.ts';
import type { Message, Report } from '../output/report.ts';
import { ok } from '../output/report.ts';
import { bytesToJson, showBytes } from '../text/show-bytes.ts';
import type { Word } from '../text/words.ts';
import { UsageError } from '../text/words.ts';
import type { PrefixRevert } from './revert-prefix.ts';
import { parsePrefixRevert, prefixRevertFlags, revertPrefix } from './revert-prefix.ts';
import { idempotencyFlag } from '../arguments/write-flags.ts';
import { showValue, valueToJson } from '../text/show-value.ts';

const history = defineCommand({
  name: 'history',
  section: sections.watch,
  summary: 'list the past changes of a key or a prefix, newest first',
  arguments: [{ ...keyArgument, optional: true }],
  flags: [
    { name: '--prefix', summary: 'list every key that begins with KEY; without KEY, every key' },
    { name: '--since', value: 'DURATION', summary: 'only the changes of this last period, such as 1h' },
    { name: '--limit', value: 'N', summary: 'maximum number of changes' },
    { name: '--cursor', value: 'CURSOR', summary: 'continue a listing that --limit has ended' },
  ],
  example: 'history city --since 1h',
  details: [
    'Each line holds the version, the time, the name of the token or "-", then "put", "delete" or "expired", the key and the value,',
    'separated by tabs. A last column has the previous value, or says that it is missing. Partitions are merged by time.',
    'Changes are kept for 24 hours or up to 1 GiB, unless "kvorum cluster set history" has changed that.',
    '',
    'At the prompt, "history" alone lists the commands of this and earlier sessions. "history TEXT" without flags lists those that',
    'contain TEXT, before the changes of that key. Ctrl-R searches as you type.',
  ],
  parse: parseHistory,
  run(args, context): Report {
    const { history: typed, transaction } = context.session;
    if (args.search === undefined) return { stream: listChanges(args, context) };
    const { search, bytes } = args;
    const matching = (lines: readonly string[]) => lines.filter((line) => line.includes(search));
    if (bytes.length === 0 || transaction.isOpen) {
      if (typed !== undefined) return { lines: matching(typed()) };
      throw new UsageError(transaction.isOpen ? 'history cannot be part of a transaction' : NEEDS_KEY);
    }
    // This command itself would always match.
    const lines = matching(typed?.() ?? []).filter((line, i, all) => i < all.length - 1 || !/^history\b/i.test(line));
    if (lines.length === 0 || context.isJson) return { key: bytes, stream: listChanges(args, context) };
    const [warning, notices] = ['typed commands:', ['changes of the key:']];
    return { key: bytes, warning, lines, notices, stream: listChanges(args, context) };
  },
});

interface KeyRevert {
  readonly key: Word;
  readonly version: number;
  readonly expectedVersion: number | undefined;
  readonly restoreTtl: boolean;
}

const revert = defineCommand({
  name: 'revert',
  section: sections.watch,
  summary: 'write an earlier version of a key again, or revert a prefix to a moment',
  arguments: [keyArgument, { name: 'VERSION', kind: 'text' }],
  flags: [
    { name: '--if-version', value: 'N', summary: 'only if the key has this version now; 0: if it is absent' },
    { name: '--restore-ttl', summary: 'restart the TTL that a value was written with; revives expired values' },
    idempotencyFlag,
    ...prefixRevertFlags,
  ],
  example: 'revert city 2',
  details: [
    '"history KEY" lists the versions. Reverting to a deletion or an expiry deletes the key. A value regains the deadline that it last had.',
    'If VERSION is not retained or has expired, or the key changes meanwhile, nothing is written and the exit status is 3.',
    '',
    '"revert --prefix config/ --to 10m" also deletes the keys created since. It shows its plan first, and asks on a terminal. It skips',
    'the keys that it cannot restore or that change after the preview; the exit status is then 3. The preview says whether it will be atomic.',
  ],
  hasForms: true,
  parse(given, key, version): PrefixRevert | KeyRevert {
    const { flags, spec } = given;
    if (prefixRevertFlags.some(({ name }) => flags.has(name))) return parsePrefixRevert(given);
    checkCount(given, 2, usageOf(spec));
    const expectedVersion = numberFlag(flags, '--if-version', 0);
    return {
      key,
      version: wholeNumber('VERSION', version, 1),
      expectedVersion,
      restoreTtl: flags.has('--restore-ttl'),
    };
  },
  async run(args, context) {
    if ('prefix' in args) return revertPrefix(args, context);
    const { version: revertedTo, expectedVersion, restoreTtl, given } = args;
    const key = args.key.bytes;
    const { type, version, isDeadlineUnknown, isTtlLost } = await writeOnce({ given }, context, (call) =>
      context.client.revert(key, revertedTo, { ...call, expectedVersion, restoreTtl }),
    );
    const json = {
      command: 'revert',
      ...bytesToJson('key', key),
      type,
      version,
      revertedTo,
      deadlineUnknown: isDeadlineUnknown,
      ttlLost: isTtlLost,
    };
    const ttlNote = isTtlLost
      ? ', without the TTL that it had'
      : ', with its present TTL: the history lacks its deadline';
    return {
      key,
      json,
      lines: [
        ok(context.output, `${type === 'put' ? '' : 'deleted, '}version ${version}${isDeadlineUnknown ? ttlNote : ''}`),
      ],
      hasWritten: true,
    };
  },
});

export const historyCommands = [history, revert];

const NEEDS_KEY = 'history needs KEY, or PREFIX --prefix; only the prompt on a terminal lists typed commands';

function parseHistory(given: Given) {
  const { spec, operands, flags } = given;
  const isPrefix = flags.has('--prefix');
  const isPlain = !spec.flags.some(({ name }) => flags.has(name));
  if (!isPlain && !isPrefix) checkCount({ ...given, spec: { ...spec, arguments: [keyArgument] } }, 1, 'history KEY');
  const since = flags.get('--since');
  return {
    bytes: operands[0]?.bytes ?? new Uint8Array(),
    isPrefix,
    sinceMs: since && parseDuration('--since', since),
    limit: numberFlag(flags, '--limit', 1),
    cursor: flags.get('--cursor')?.text,
    /** What to look for in the typed commands. That needs no server, and also works inside a transaction. */
    search: isPlain ? (operands[0]?.text ?? '') : undefined,
    mode: isPlain ? ('session' as const) : undefined,
  };
}

type Listing = ReturnType<typeof parseHistory>;

async function* listChanges(listing: Listing, context: CommandContext): AsyncGenerator<Message> {
  const { bytes, isPrefix, sinceMs, limit, cursor } = listing;
  await connectOnce(context);
  const entries = context.client.history({
    ...(await connect(context)),
    ...(isPrefix ? { prefix: bytes } : { key: bytes }),
    since: sinceMs === undefined ? undefined : new Date(Math.max(0, Date.now() - sinceMs)),
    // One more shows whether the listing goes on.
    limit: limit && Math.min(limit + 1, Number.MAX_SAFE_INTEGER),
    cursor,
  });
  let count = 0;
  let last: HistoryEntry | undefined;
  for await (const entry of entries) {
    if (count === limit) {
      yield { warning: `more changes follow; continue with --cursor ${last?.cursor}` };
      return;
    }
    yield context.isJson ? { json: entryToJson(entry) } : { lines: [showChange(entry)] };
    count += 1;
    last = entry;
  }
  if (count === 0) yield { warning: whyEmpty(listing) };
}

function whyEmpty({ bytes, isPrefix, sinceMs, cursor }: Listing): string {
  if (cursor !== undefined) return 'no earlier changes are retained';
  const pattern = isPrefix ? patternHint('history', bytes, '--prefix') : undefined;
  const causes = [
    ...(sinceMs === undefined ? [] : ['they may be older than --since']),
    'they may have been trimmed or purged, or history is off or excludes them ("kvorum cluster set history" shows the settings)',
    'a disk that is nearly full stops the history',
    ...(isPrefix ? [] : ['for the keys that begin with it, add --prefix']),
  ];
  return pattern ?? `no changes of this ${isPrefix ? 'prefix' : 'key'} were found: ${causes.join('; ')}`;
}

function showChange(entry: HistoryEntry): string {
  const { version, time, author = '-', type, key, previous, isPreviousMissing } = entry;
  const value = showValue(entry);
  const columns = [version, time.toISOString(), showBytes(encodeUtf8(author)), type, showBytes(key)];
  if (value !== undefined || previous !== undefined || isPreviousMissing) columns.push(value ?? '');
  if (previous !== undefined) columns.push(`was version ${previous.version}: ${showValue(previous)}`);
  if (isPreviousMissing) columns.push('previous value missing');
  return columns.join('\t');
}

function entryToJson(entry: HistoryEntry): object {
  const { version, time, transaction, author, type, key, ttlMs, previous, isPreviousMissing, cursor } = entry;
  return {
    command: 'history',
    type,
    ...bytesToJson('key', key),
    ...valueToJson(entry),
    version,
    time: time.toISOString(),
    transaction,
    author,
    ttlMs,
    previousMissing: isPreviousMissing || undefined,
    previous: previous && { ...valueToJson(previous), version: previous.version },
    cursor,
  };
}
