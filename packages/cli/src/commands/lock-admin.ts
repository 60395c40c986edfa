/**
 * `locks`: lists the locks of all clients, and breaks one. `lock list` cannot do that, because it takes the lock named
 * "list".
 */
import type { Client, LockHolderInfo, LockInfo, RequestOptions } from '@kvorum/client';
import { hideTokens } from '@kvorum/client';
import { PAGE_KEYS_MAX, showDuration } from '@kvorum/common';
import type { Given } from '../arguments/command-arguments.ts';
import { numberFlag } from '../arguments/command-arguments.ts';
import { sections } from '../arguments/command-spec.ts';
import type { CommandContext } from '../command.ts';
import { defineCommand, layoutOf } from '../command.ts';
import { ownDetail, unknownOutcome } from '../explain-error.ts';
import type { Report } from '../output/report.ts';
import { negativeAnswer } from '../output/report.ts';
import { copyableCommand } from '../writes/copyable-command.ts';
import { bytesToJson, showBytes } from '../text/show-bytes.ts';
import { alignColumns } from '../text/table.ts';
import { escapeControls } from '../text/terminal-text.ts';
import { UsageError } from '../text/words.ts';

const forms = {
  list: { usage: 'locks list [PREFIX] [--limit N] [--cursor NAME]', flags: ['--limit', '--cursor'] },
  break: { usage: 'locks break NAME [--fencing-token N]', flags: ['--fencing-token'] },
};

export const locks = defineCommand({
  name: 'locks',
  section: sections.locks,
  summary: 'list locks and elections, or break one',
  arguments: [
    { name: 'ACTION', kind: 'text', optional: true, choices: Object.keys(forms) },
    { name: 'PREFIX|NAME', kind: 'text', optional: true },
  ],
  flags: [
    { name: '--limit', value: 'N', summary: `list at most N locks (default: ${PAGE_KEYS_MAX})` },
    { name: '--cursor', value: 'NAME', summary: 'list the locks after this name' },
    { name: '--fencing-token', value: 'N', summary: 'break only this holder; safe to repeat' },
  ],
  example: 'locks list jobs/',
  details: [
    'locks list [PREFIX]  show the fencing token, lease, age and label of each holder',
    'locks break NAME     end the claim of its holder, as its owner or an admin',
  ],
  // The message of a break names the fencing token.
  ifUnknown: unknownOutcome('break', 'repeat it only with --fencing-token, or it may break the next holder', ownDetail),
  hasForms: true,
  parse: parseLocks,
  async run(args, context) {
    const { client, signal, timeoutMs } = context;
    await layoutOf(context);
    const call = { signal, timeoutMs };
    return args.action === 'list' ? list(context, args, call) : breakLock(client, args, call);
  },
});

interface ListCommand {
  readonly action: 'list';
  readonly prefix: Uint8Array | undefined;
  readonly limit: number;
  readonly cursor: Uint8Array | undefined;
}

interface BreakCommand {
  readonly action: 'break';
  readonly lockName: Uint8Array;
  readonly token: number | undefined;
}

function parseLocks({ operands: [first, operand, extra], flags }: Given): ListCommand | BreakCommand {
  const action = first?.text.toLowerCase() ?? 'list';
  if (action !== 'list' && action !== 'break') {
    const shown = showBytes(first?.bytes ?? new Uint8Array());
    throw new UsageError(`locks has no action "${shown}"; use "locks list [PREFIX]" or "locks break NAME"`);
  }
  const { usage } = forms[action];
  if (extra !== undefined) throw new UsageError(`too many arguments for locks: ${usage}`);
  const misplaced = forms[action === 'list' ? 'break' : 'list'].flags.find((flag) => flags.has(flag));
  if (misplaced !== undefined) throw new UsageError(`locks ${action} does not take ${misplaced}: ${usage}`);
  if (action === 'list') {
    const limit = numberFlag(flags, '--limit', 1) ?? PAGE_KEYS_MAX;
    return { action, prefix: operand?.bytes, limit, cursor: flags.get('--cursor')?.bytes };
  }
  if (operand === undefined) throw new UsageError(`locks break needs NAME: ${usage}`);
  return { action, lockName: operand.bytes, token: numberFlag(flags, '--fencing-token', 1) };
}

async function list(
  context: CommandContext,
  { prefix, limit, cursor }: ListCommand,
  call: RequestOptions,
): Promise<Report> {
  const locks: LockInfo[] = [];
  do {
    const page = await context.client.locks.list({
      ...call,
      prefix,
      cursor,
      limit: Math.min(limit - locks.length, PAGE_KEYS_MAX),
    });
    locks.push(...page.locks);
    cursor = page.cursor;
  } while (cursor !== undefined && locks.length < limit);
  const json = {
    command: 'locks',
    action: 'list',
    locks: locks.map(lockToJson),
    ...(cursor && bytesToJson('cursor', cursor)),
  };
  const head = ['NAME', 'TOKEN', 'LEASE', 'AGE', 'WAITING', 'LABEL', 'VALUE'];
  const lines = locks.length === 0 ? [] : alignColumns([head, ...locks.flatMap(rowsOf)]);
  if (cursor === undefined) return { json, lines };
  const next = ['locks', 'list', ...(prefix ? [prefix] : []), '--limit', String(limit), '--cursor', cursor];
  return { json, lines, notices: [`more locks follow; continue with: ${hideTokens(copyableCommand(next, context))}`] };
}

async function breakLock(client: Client, { lockName, token }: BreakCommand, call: RequestOptions): Promise<Report> {
  const holder = await client.locks.break(lockName, { ...call, token });
  const json = { command: 'locks', action: 'break', ...bytesToJson('name', lockName), broken: holder !== undefined };
  if (holder === undefined) {
    const why = token === undefined ? 'is not held' : `is not held with the fencing token ${token}`;
    const notices = [`not found: the lock "${showBytes(lockName)}" ${why}`];
    return { json, notices, ...negativeAnswer };
  }
  const who = holder.label === undefined ? '' : ` (${escapeControls(holder.label)})`;
  const lines = [`OK the holder with the fencing token ${holder.token}${who} has lost the lock`];
  return { json: { ...json, holder: holderToJson(holder) }, lines, hasWritten: true };
}

function rowsOf({ name, holders, waiting }: LockInfo): string[][] {
  return holders.map(({ token, lease, ageMs, label = '-', value }) => [
    showBytes(name),
    String(token),
    lease,
    ageMs === undefined ? '-' : showDuration(ageMs < 1000 ? ageMs : ageMs - (ageMs % 1000)),
    String(waiting),
    escapeControls(label),
    showBytes(value),
  ]);
}

function lockToJson({ name, permits, holders, waiting }: LockInfo): object {
  return { ...bytesToJson('name', name), permits, holders: holders.map(holderToJson), waiting };
}

function holderToJson({ token, label, lease, ageMs, value }: LockHolderInfo): object {
  return { token, label, lease, ageMs, ...(value.length > 0 && bytesToJson('value', value)) };
}
