/** Makes room in a command for the steps that maintain indexes. Stateless. */
import type { AtomicCommand } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import { stepBytes } from '@kvorum/common/internal';
import { extensionCheck, formOf } from '../../core/procedures/transaction-form.ts';
import type { ClientContext } from '../../calls/context.ts';
import type { GuardOptions, ServedBy } from '../../calls/key-value.ts';
import type { Verdict } from '../../keys/writes/commit.ts';
import { commit } from '../../keys/writes/commit.ts';

/** Commits an application's writes with their entries. If they are too large, the error names the entries. */
export function commitWithEntries<Result>(
  context: ClientContext,
  command: AtomicCommand,
  options: Omit<GuardOptions, 'guard'>,
  convert: (verdict: Verdict, served: ServedBy) => Result,
): Promise<Result> {
  const sent = withRoomForEntries(context, command);
  const committing = commit(context, sent, options, convert);
  return sent === command ? committing : committing.catch(throwWithRemedy);
}

/**
 * Gives a command the limits of the extended form if it exceeds the ordinary ones. Entries multiply its steps, and a
 * transaction that fits a plain bucket should fit one with indexes too.
 */
export function withRoomForEntries({ core, random }: ClientContext, command: AtomicCommand): AtomicCommand {
  const { checks, operations, key } = command;
  // The routing key counts against the limits too.
  const form = formOf([{ type: 'exists', key }, ...checks], operations, stepBytes);
  if (core.layout === undefined || form === 'ordinary') return command;
  return { ...command, checks: [...checks, extensionCheck(key, core.layout, random)] };
}

function throwWithRemedy(cause: unknown): never {
  if (!(cause instanceof KvorumError) || cause.reason !== 'request-size') throw cause;
  const remedy = 'write fewer records at once, or give them fewer or shorter indexed values';
  const message = `${cause.message}; that includes the old and new entries of indexes, so ${remedy}`;
  throw new KvorumError(cause.code, message, { cause });
}
