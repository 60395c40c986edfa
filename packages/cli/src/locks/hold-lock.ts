/**
 * Runs `lock` and `elect`: acquires, holds while a program runs or until Ctrl-C, and releases.
 *
 * Invariant: the lock is released on every path, and never before the program has ended.
 */
import { once } from 'node:events';
import type { Client, HeldLock } from '@kvorum/client';
import { KvorumError } from '@kvorum/client';
import { showDuration } from '@kvorum/common';
import type { CommandContext } from '../command.ts';
import { connectOnce, isWritten } from '../command.ts';
import { exitStatus } from '../process/exit-status.ts';
import type { Report } from '../output/report.ts';
import { bytesToJson, showBytes, textOf } from '../text/show-bytes.ts';
import { withSpinner } from '../output/spinner.ts';
import { escapeControls } from '../text/terminal-text.ts';
import type { Word } from '../text/words.ts';
import { diagnose, HELD, reportOutages } from './diagnose.ts';
import { runProgram } from './run-program.ts';

export interface Claim {
  readonly lockName: Uint8Array;
  readonly ttlMs: number;
  readonly label: string | undefined;
  /** Undefined: no limit. */
  readonly waitMs: number | undefined;
  readonly killAfterMs: number;
  /** How long descendants may outlive a program that ended on a signal. Undefined: no limit. */
  readonly drainMs: number | undefined;
  /** The program and its arguments; empty to hold until Ctrl-C. */
  readonly program: readonly string[];
}

export type HoldCommand =
  | (Claim & { readonly name: 'lock'; readonly permits: number; readonly waits: boolean })
  | (Claim & { readonly name: 'elect'; readonly value: Word });

export async function holdLock(command: HoldCommand, context: CommandContext): Promise<Report> {
  const { client, output, signal, timeoutMs } = context;
  await connectOnce(context);
  const waiting = `waiting for ${titleOf(command)} ...`;
  const held = await withSpinner(output, waiting, () => acquire(command, context));
  if (held === undefined) {
    const within = command.waitMs === undefined ? 'at once' : `within ${showDuration(command.waitMs)}`;
    const { reason, text } = command.waitMs === undefined ? HELD : await diagnose(client, command.lockName, signal);
    const notice = `${titleOf(command)} was not acquired ${within}: ${text}`;
    return { json: { ...eventOf(command, 'not-acquired'), reason }, notices: [notice], status: exitStatus.notAcquired };
  }
  try {
    return { status: await hold(held, command, context) };
  } finally {
    // The exit status belongs to the program, and the lock expires in any case.
    await held.release({ timeoutMs }).catch((error: unknown) => {
      if (!(error instanceof KvorumError)) throw error;
      if (held.signal.aborted) return;
      output.notice(`cannot release ${titleOf(command)}, so it will expire: ${escapeControls(error.detail)}`);
    });
  }
}

/** Undefined if others hold the lock for longer than the command waits. */
async function acquire(
  command: HoldCommand,
  { client, values, signal, timeoutMs, output }: CommandContext,
): Promise<HeldLock | undefined> {
  const { lockName, ttlMs, label, waitMs } = command;
  const wait = { signal, timeoutMs: waitMs };
  const waiting = new AbortController();
  const reporting = reportOutages(client, lockName, waiting.signal, (text) =>
    output.notice(`still waiting for ${titleOf(command)}: ${text}`),
  );
  try {
    if (command.name === 'elect')
      return await client.election(lockName, { ttlMs, label }).campaign(await values.read(command.value), wait);
    const lock = client.semaphore(lockName, command.permits, { ttlMs, label });
    return await (command.waits ? lock.acquire(wait) : lock.tryAcquire({ signal, timeoutMs }));
  } catch (error) {
    if (waitMs !== undefined && error instanceof KvorumError && error.code === 'timeout') return undefined;
    throw error;
  } finally {
    waiting.abort();
    await reporting;
  }
}

async function hold(held: HeldLock, command: HoldCommand, context: CommandContext): Promise<number> {
  const { client, signal, input, output, isJson, keyboard, print } = context;
  const { program, killAfterMs, drainMs } = command;
  const { token } = held;
  const json = { ...eventOf(command, 'acquired'), token };
  const hasProgram = program.length > 0;
  print(
    hasProgram ? { json } : { json, lines: [String(token)], notices: [`holding ${titleOf(command)} until Ctrl-C`] },
  );
  if (!(await isWritten(context))) return exitStatus.interrupted;

  const stop = AbortSignal.any([signal, held.signal]);
  let status: number = exitStatus.interrupted;
  if (hasProgram && !held.signal.aborted) {
    const env = { ...output.env, KVORUM_LOCK_NAME: variableOf(command.lockName), KVORUM_FENCING_TOKEN: String(token) };
    status = await runProgram(program, {
      env,
      input,
      output,
      endsLine: isJson,
      killAfterMs,
      drainMs,
      keyboard,
      interrupt: signal,
      lost: held.signal,
    });
  } else if (!stop.aborted) await once(stop, 'abort');

  if (!held.signal.aborted) {
    if (hasProgram) print({ json: { ...eventOf(command, 'exited'), token, status } });
    return status;
  }
  const stopped = hasProgram ? ', so the command was stopped' : '';
  const message = await explainLoss(client, held, command, signal);
  const notice = `${titleOf(command)} was lost${stopped}: ${message}`;
  print({ json: { ...eventOf(command, 'lost'), token, message }, notices: [notice] });
  return exitStatus.lost;
}

/** A lease that could not be renewed says only that it has ended, so an outage or a revoked access token is added. */
async function explainLoss(
  client: Client,
  held: HeldLock,
  { lockName }: HoldCommand,
  signal: AbortSignal,
): Promise<string> {
  const loss = held.signal.reason as KvorumError;
  const end = escapeControls((loss.cause instanceof KvorumError ? loss.cause : loss).message);
  const { reason, text } = await diagnose(client, lockName, signal);
  return ['held', 'free', 'cancelled'].includes(reason) || end.includes(text) ? end : `${end}; ${text}`;
}

function titleOf({ name, lockName }: HoldCommand): string {
  return `${name === 'lock' ? 'the lock' : 'the leadership of'} "${showBytes(lockName)}"`;
}

function eventOf({ name, lockName }: HoldCommand, event: string): object {
  return { command: name, ...bytesToJson('name', lockName), event };
}

/** The name as an argument takes it. A name that no variable can hold is escaped, for use with -e. */
function variableOf(lockName: Uint8Array): string {
  return (lockName.includes(0) ? undefined : textOf(lockName)) ?? showBytes(lockName);
}
