/**
 * One execution of an `idempotent` command. Stateless.
 *
 * 1. If the sender has a result for the key, the command gets that result, or `idempotency-conflict` if the fingerprints differ.
 * 2. Otherwise the wrapped command is executed and its result is stored, also if it is a mismatch or a failure.
 * 3. Nothing is stored for a command that was not executed, or for a claim that does not hold its lock.
 */
import type { CommandResult, IdempotentCommand, WrappedCommand } from '@kvorum/common';
import { copyBytes, decodeAll, equalBytes, readCommandResult, writeCommandResult } from '@kvorum/common';
import { encodeAll } from '@kvorum/common/internal';
import type { ApplyContext, Execution } from '../state-machine.ts';
import { failed, KEY_WORK_BYTES } from '../state-machine.ts';
import { resultName } from '../idempotency/result-records.ts';
import type { ResultTable } from '../idempotency/result-table.ts';

/** A result is encoded and decoded several times. At this weight, those of one entry also fit into a frame. */
const RESULT_WORK_PER_BYTE = 4;

export function executeOnce(
  table: ResultTable,
  { idempotency: { key, fingerprint }, command }: IdempotentCommand,
  context: ApplyContext,
  execute: (command: WrappedCommand) => Execution,
): Execution {
  const name = resultName(context.principal, key);
  const stored = table.get(name);
  if (stored !== undefined) {
    charge(context, stored.result);
    if (!equalBytes(stored.fingerprint, fingerprint)) return failed('idempotency-conflict');
    return decodeAll(stored.result, readCommandResult);
  }
  const execution = execute(command);
  if (execution.type === 'not-executed' || (execution.type === 'claim' && !execution.isHeld)) return execution;
  const result: CommandResult =
    execution.type === 'claim' && command.type === 'lock'
      ? { type: 'acquired', token: execution.token, lease: command.lease }
      : execution;
  const encoded = encodeAll((writer) => writeCommandResult(writer, result));
  charge(context, encoded);
  table.add(name, { fingerprint: copyBytes(fingerprint), result: encoded }, context);
  return result;
}

function charge(context: ApplyContext, result: Uint8Array): void {
  context.workBytes += KEY_WORK_BYTES + RESULT_WORK_PER_BYTE * result.length;
}
