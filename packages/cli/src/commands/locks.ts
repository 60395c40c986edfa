/**
 * `lock` and `elect`.
 */
import { LOCK_PERMITS_MAX } from '@kvorum/common';
import type { Given } from '../arguments/command-arguments.ts';
import { atMostOne, numberFlag } from '../arguments/command-arguments.ts';
import type { FlagSpec } from '../arguments/command-spec.ts';
import { sections, usageOf } from '../arguments/command-spec.ts';
import type { CommandContext } from '../command.ts';
import { connectOnce, defineCommand, isWritten } from '../command.ts';
import type { DurationRange } from '../arguments/duration.ts';
import { leaseTtlRange, parseDuration } from '../arguments/duration.ts';
import { exitStatus } from '../process/exit-status.ts';
import type { Claim, HoldCommand } from '../locks/hold-lock.ts';
import { holdLock } from '../locks/hold-lock.ts';
import type { Report } from '../output/report.ts';
import { bytesToJson, showBytes, textOf } from '../text/show-bytes.ts';
import type { Word } from '../text/words.ts';
import { UsageError } from '../text/words.ts';

const TTL_MS = 10_000;
/**
 * A holder gives up its lock this share of the TTL before it can expire, so by default SIGKILL precedes the next
 * holder.
 */
const KILL_AFTER_SHARE = 0.1;
const KILL_AFTER_MS_MAX = 2000;

const claimFlags: readonly FlagSpec[] = [
  { name: '--ttl', value: 'DURATION', summary: 'how long a crashed holder blocks the others (default: 10s)' },
  { name: '--label', value: 'TEXT', summary: 'the name of the holder in "locks list" (default: host and pid)' },
  { name: '--wait', value: 'DURATION', summary: 'exit with status 75 after waiting this long (default: no limit)' },
  {
    name: '--kill-after',
    value: 'DURATION',
    summary: 'time until SIGKILL (default: a tenth of --ttl, at most 2s, if the lock is lost; otherwise no limit)',
  },
];

const lock = defineCommand({
  name: 'lock',
  section: sections.locks,
  summary: 'wait for a lock, and hold it while COMMAND runs or until Ctrl-C',
  arguments: [{ name: 'NAME', kind: 'text' }],
  runsProgram: true,
  flags: [
    { name: '--permits', value: 'N', summary: 'allow N holders at a time; all contenders must give the same N' },
    { name: '--no-wait', summary: 'exit with status 75 unless the lock is free' },
    ...claimFlags,
  ],
  example: 'lock nightly --wait 1m -- ./report.sh',
  details: [
    'Contenders are served in order of arrival. Without COMMAND, prints the fencing token once the lock is held.',
    '',
    'COMMAND runs without a shell, with KVORUM_LOCK_NAME and KVORUM_FENCING_TOKEN in its environment. Each signal to this',
    'process is forwarded to it once. If COMMAND ends on a signal, its remaining descendants get that signal, and the lock is',
    'held until they have ended or --kill-after has passed. If the lock is lost, they all get SIGTERM, then SIGKILL.',
    '',
    'A paused holder can lose the lock without noticing. Guard its writes:',
    `  kvorum client put report/done 1 --lock "$KVORUM_LOCK_NAME" \\`,
    `    --fencing-token "$KVORUM_FENCING_TOKEN"`,
    '',
    'Exit status: that of COMMAND; 75 not acquired; 76 lost; 126 COMMAND cannot be run; 127 COMMAND not found.',
  ],
  mode: 'foreground',
  hasForms: true,
  parse(given): HoldCommand {
    const { flags } = given;
    atMostOne(flags, ['--wait', '--no-wait']);
    const permits = numberFlag(flags, '--permits', 1) ?? 1;
    if (permits > LOCK_PERMITS_MAX)
      throw new UsageError(`--permits must be from 1 to ${LOCK_PERMITS_MAX}, not "${permits}"; nothing was applied`);
    return { ...parseClaim(given), name: 'lock', permits, waits: !flags.has('--no-wait') };
  },
  run: holdLock,
});

const elect = defineCommand({
  name: 'elect',
  section: sections.locks,
  summary: 'campaign for leadership with VALUE, or follow the leader with --observe',
  arguments: [
    { name: 'NAME', kind: 'text' },
    { name: 'VALUE', kind: 'value' },
  ],
  runsProgram: true,
  flags: [{ name: '--observe', summary: 'print the leader and each change, until Ctrl-C; omit VALUE' }, ...claimFlags],
  example: 'elect scheduler host-1 -- ./scheduler',
  details: [
    'An election is a lock whose holder publishes VALUE (at most 1 KiB), such as its address. COMMAND, signals and exit',
    'statuses are as in "help lock". With --observe, each line holds the fencing token of a leader, a tab and its value.',
  ],
  mode: 'foreground',
  hasForms: true,
  parse(given): HoldCommand | { observed: Uint8Array } {
    const { operands, flags } = given;
    if (!flags.has('--observe')) return { ...parseClaim(given), name: 'elect', value: operands[1] as Word };
    for (const { name } of claimFlags) atMostOne(flags, ['--observe', name]);
    const [name, extra] = operands;
    if (name === undefined || extra !== undefined)
      throw new UsageError('--observe takes the name of the election and nothing else: elect NAME --observe');
    return { observed: name.bytes };
  },
  run: (args, context) => ('observed' in args ? observeElection(args.observed, context) : holdLock(args, context)),
});

export const lockCommands = [lock, elect];

function parseClaim(given: Given): Claim {
  const duration = (flag: string, range?: DurationRange): number | undefined => {
    const word = given.flags.get(flag);
    return word && parseDuration(flag, word, range);
  };
  const program = parseProgram(given);
  const ttlMs = duration('--ttl', leaseTtlRange) ?? TTL_MS;
  const drainMs = duration('--kill-after');
  return {
    program,
    lockName: (given.operands[0] as Word).bytes,
    ttlMs,
    label: parseLabel(given.flags.get('--label')),
    waitMs: duration('--wait'),
    killAfterMs: drainMs ?? Math.min(KILL_AFTER_SHARE * ttlMs, KILL_AFTER_MS_MAX),
    drainMs,
  };
}

function parseLabel(word: Word | undefined): string | undefined {
  const label = word && textOf(word.bytes);
  if (word !== undefined && label === undefined) throw new UsageError('--label must be text in UTF-8');
  return label;
}

/**
 * The program follows the arguments and a "--". If an earlier "--" protects the arguments, it needs a second one:
 * otherwise `lock -- make deploy`, which lacks the name, would run "deploy".
 */
function parseProgram({ spec, operands, verbatimFrom }: Given): string[] {
  const count = spec.arguments.length;
  const missing = spec.arguments[operands.length];
  if (missing !== undefined) throw new UsageError(`${spec.name} needs ${missing.name}: ${usageOf(spec)}`);
  const words = operands.slice(count).map((word) => word.text);
  if (verbatimFrom !== count) {
    if (words.length === 0) return [];
    if (words.shift() !== '--') {
      const names = spec.arguments.map(({ name }) => name).join(' and ');
      throw new UsageError(`${spec.name} needs ${names}, then "--" before the command: ${usageOf(spec)}`);
    }
  }
  if ((words[0] ?? '') === '') throw new UsageError(`${spec.name} needs COMMAND after "--": ${usageOf(spec)}`);
  if (words.some((word) => word.includes('\0'))) throw new UsageError('COMMAND cannot contain a NUL byte');
  return words;
}

async function observeElection(name: Uint8Array, context: CommandContext): Promise<Report> {
  const { client, signal, print } = context;
  await connectOnce(context);
  const head = { command: 'elect', ...bytesToJson('name', name) };
  for await (const leader of client.election(name).observe({ signal })) {
    if (leader === undefined) print({ json: { ...head, event: 'no-leader' }, notices: ['no leader'] });
    else {
      const { token, value } = leader;
      const json = { ...head, event: 'leader', token, ...bytesToJson('value', value) };
      print({ json, lines: [`${token}\t${showBytes(value)}`] });
    }
    if (!(await isWritten(context))) break;
  }
  return { status: exitStatus.interrupted };
}
