/**
 * The checks that an operation passes before it is sent. An operation that cannot be encoded, or that no server would
 * accept, fails alone instead of disturbing its batch.
 */
import type { Layout, Problem } from '@kvorum/common';
import { defaultLimits, hasLeader, operationProblem, tagProblem, unwrapped } from '@kvorum/common';
import type { Steps } from '@kvorum/common/internal';
import { groupsOfSteps } from '@kvorum/common/internal';
import type { Call, Operation } from '../state/task.ts';

/** Returns why the operation must not be sent. Basic operations need no such check. */
export function admissionProblem(
  { operation, address }: Pick<Call, 'operation' | 'address'>,
  layout: Layout,
): Problem | undefined {
  const group = address?.group ?? 0;
  if (group >= layout.groups.length) return { code: 'bad-request', message: `the cluster has no group ${group}` };
  return operationProblem(operation, defaultLimits) ?? (hasLog(layout) ? undefined : tagProblem(layout, operation));
}

/**
 * Whether every group has a log, as the protocols with a leader do. Transactions across groups, snapshots, idempotency
 * keys and the history need one.
 */
export function hasLog(layout: Layout): boolean {
  return layout.groups.every(({ protocol }) => hasLeader(protocol));
}

/** Turns an admitted transaction whose keys are in several groups into a `distributed` command. */
export function routed(operation: Operation, layout: Layout): Operation {
  const command = unwrapped(operation);
  if (command.type !== 'atomic' || groupsOfSteps(layout, command).size === 1) return operation;
  const distributed = { ...command, type: 'distributed', key: homeKey(command) } as const;
  return operation.type === 'idempotent' ? { ...operation, key: distributed.key, command: distributed } : distributed;
}

export interface ExtendedSteps extends Steps {
  /** The home key of the caller's own steps, if the library has added others. It is not encoded. */
  readonly ownHomeKey?: Uint8Array;
}

/**
 * The key whose group decides the transaction. The version of the commit is then that of the first key that gets a
 * value. That group also stores the result for an idempotency key, so only the caller's own steps may choose it.
 */
export function homeKey({ key, operations, ownHomeKey }: ExtendedSteps): Uint8Array {
  if (ownHomeKey !== undefined) return ownHomeKey;
  const written =
    operations.find(({ type }) => type === 'put' || type === 'add') ?? operations.find(({ type }) => type !== 'get');
  return written?.key ?? key;
}
