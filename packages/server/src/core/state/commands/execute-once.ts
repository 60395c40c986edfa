/**
 * One execution of an `idempotent` command. Stateless.
 *
 * 1. If the sender has a result for the key, the command gets that result, or `idempotency-conflict` if the
 *    fingerprints differ.
 * 2. Otherwise the wrapped command is executed and its result is stored, also if it is a mismatch or a failure.
 * 3. Nothing is stored for a command that was not executed, or for a claim that does not hold its lock.
 * 4. A repeat is refused if a purge has erased its result, and waits while a purge may still do so.
 */
import type { CommandResult, IdempotentCommand, WrappedCommand } from '@kvorum/common';
import { copyBytes, decodeAll, equalBytes, readCommandResult, writeCommandResult } from '@kvorum/common';
import { encodeAll, hasRule, scopeOf } from '@kvorum/common/internal';
import type { ApplyContext, Execution } from '../state-machine.ts';
import { failed, KEY_WORK_BYTES } from '../state-machine.ts';
import { resultName } from '../idempotency/result-records.ts';
import { holdsValuesIn } from '../idempotency/result-table.ts';
import { holdsValues, isErased } from '../erased-reply.ts';
import type { Tables } from '../tables.ts';

/** A result is encoded and decoded several times. At this weight, those of one entry also fit into a frame. */
const RESULT_WORK_PER_BYTE = 4;

const ERASED: Execution = {
  type: 'not-executed',
  code: 'idempotency-expired',
  message:
    'the request with this idempotency key was executed, and a purge has erased its reply; this repeat changed nothing; read the keys to see the outcome',
};

const PURGING: Execution = { type: 'not-executed', code: 'busy', message: 'a purge is in progress; retry later' };

export function executeOnce(
  { results: table, purges }: Tables,
  { idempotency: { key, fingerprint }, command }: IdempotentCommand,
  context: ApplyContext,
  execute: (command: WrappedCommand) => Execution,
): Execution {
  const name = resultName(context.principal, key);
  const stored = table.get(name);
  if (stored !== undefined) {
    charge(context, stored.result);
    if (!equalBytes(stored.fingerprint, fingerprint)) return failed('idempotency-conflict');
    if (holdsValuesIn(purges.open, stored)) return PURGING;
    const repeated = decodeAll(stored.result, readCommandResult);
    return isErased(repeated) ? ERASED : repeated;
  }
  const execution = execute(command);
  if (execution.type === 'not-executed' || (execution.type === 'claim' && !execution.isHeld)) return execution;
  const result: CommandResult =
    execution.type === 'claim' && command.type === 'lock'
      ? { type: 'acquired', token: execution.token, lease: command.lease }
      : execution;
  const encoded = encodeAll((writer) => writeCommandResult(writer, result));
  charge(context, encoded);
  const keys = hasRule(context.header, 'erasure') && holdsValues(result) ? keysOf(command) : undefined;
  table.add(name, { fingerprint: copyBytes(fingerprint), result: encoded, keys }, context);
  return result;
}

/**
 * The keys whose values the result may hold. Undefined for a `decide` that does not name the keys of the other groups,
 * because it returns their values too.
 */
function keysOf(command: WrappedCommand): Uint8Array[] | undefined {
  const keys =
    command.type === 'decide'
      ? command.otherKeys?.concat([...command.checks, ...command.operations].map(({ key }) => key))
      : scopeOf(command);
  return Array.isArray(keys) ? keys.map((key: Uint8Array) => copyBytes(key)) : undefined;
}

function charge(context: ApplyContext, result: Uint8Array): void {
  context.workBytes += KEY_WORK_BYTES + RESULT_WORK_PER_BYTE * result.length;
}
