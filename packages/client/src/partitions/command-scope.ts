/**
 * Runs a task that has thousands of commands in flight under one signal.
 *
 * Invariant: once the task has ended or the signal is aborted, every command is settled and no further one is sent.
 */
import type { Command, CommandResult, GroupId, Layout } from '@kvorum/common';
import type { ClientCore } from '../core/index.ts';
import { submitting } from '../core/procedures/requests.ts';
import { throwIfAborted, toPromise, withScope } from '../calls/boundary/bridge.ts';
import { resultIn } from '../calls/boundary/results.ts';
import { Partition } from './partition.ts';

/** Executes a command in `group` of the task's layout, or else in the group of its key. */
export type Execute = (command: Command, group?: GroupId) => Promise<CommandResult>;

export function withCommands<T>(
  core: Pick<ClientCore, 'submit' | 'cancel'>,
  layout: Layout,
  { timeoutMs, signal }: { readonly timeoutMs: number; readonly signal: AbortSignal | undefined },
  task: (execute: Execute) => Promise<T>,
): Promise<T> {
  return withScope(signal, (scope) =>
    task(async (command, group) => {
      throwIfAborted(scope);
      const address = group === undefined ? undefined : Partition.of(layout, group).address;
      const submit = submitting(core, command, { address, stallMsMax: timeoutMs });
      return resultIn((await toPromise(submit, scope, 'the operation', timeoutMs)).reply);
    }),
  );
}
