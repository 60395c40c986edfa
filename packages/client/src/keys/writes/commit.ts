/**
 * Sends `atomic` commands. Every transaction, and every write with a TTL, lease or guard, goes through `commit`.
 *
 * Invariant: a command that names a lease is sent only after the lease was prepared for the group of each key that gets
 * it, and only in the layout for which it was prepared.
 */
import type {
  AtomicCommand,
  Committed,
  Layout,
  LeaseId,
  Rejected,
  TransactionCheck,
  TransactionOperation,
} from '@kvorum/common';
import { drawLeaseId, KvorumError, withIdempotency } from '@kvorum/common';
import { errorOf } from '@kvorum/common/internal';
import { admissionProblem, homeKey } from '../../core/data-path/admission.ts';
import { throwAsNotApplied } from '../../core/steps/errors.ts';
import { badRequest, checkSignal } from '../../calls/options/arguments.ts';
import type { ClientContext } from '../../calls/context.ts';
import type { CallOptions, GuardOptions, ServedBy } from '../../calls/key-value.ts';
import type { Convert } from '../../calls/boundary/results.ts';
import { resultIn, unexpected } from '../../calls/boundary/results.ts';
import { idempotencyOf } from './idempotency-key.ts';
import { guardOf } from './write-options.ts';
import { KeyScope } from '../../calls/options/key-scope.ts';
import type { ClientScope } from '../../calls/client-scope.ts';
import { Partition } from '../../partitions/partition.ts';
import { inOneLayout } from '../../partitions/walk.ts';

export type Verdict = Committed | Rejected;

/** Another way to commit a command, with the results of `commit`. */
export type Commit = <Result>(
  command: AtomicCommand,
  options: Omit<GuardOptions, 'guard'>,
  convert: (verdict: Verdict, served: ServedBy) => Result,
) => Promise<Result>;

export interface WriteScope extends ClientScope {
  /** Set for the records of a bucket with indexes, whose commands need further steps. */
  readonly commit?: Commit | undefined;
}

/**
 * The guard of `options` becomes the last check. Throws at once if the guard is invalid, or if there is nothing to
 * commit.
 */
export function atomicCommand(
  ownChecks: readonly TransactionCheck[],
  operations: readonly TransactionOperation[],
  options: GuardOptions,
  keyScope = KeyScope.WHOLE,
): AtomicCommand {
  const guard = guardOf(options, keyScope);
  const checks = guard === undefined ? ownChecks : [...ownChecks, guard];
  const first = checks[0] ?? operations[0];
  if (first === undefined) throw badRequest('the transaction is empty; add a check or an operation');
  return { type: 'atomic', key: first.key, checks, operations };
}

/** The command has stored keys. `scope` is that of the idempotency key in `options`. */
export function commit<Result>(
  context: ClientContext,
  command: AtomicCommand,
  options: Omit<GuardOptions, 'guard'>,
  convert: (verdict: Verdict, served: ServedBy) => Result,
  keyScope = KeyScope.WHOLE,
): Promise<Result> {
  const convertReply: Convert<Result> = (reply, served) => {
    const result = resultIn(reply);
    if (result.type !== 'committed' && result.type !== 'rejected') throw unexpected(result);
    return convert(result, served);
  };
  const idempotency = idempotencyOf(options, command, keyScope);
  const send = (sent: AtomicCommand, rest: CallOptions, home?: Partition): Promise<Result> =>
    context.call(() => withIdempotency(sent, idempotency), rest, convertReply, undefined, undefined, home?.address);
  return command.operations.some(hasLease)
    ? sendWithLeases(context, command, options, idempotency !== undefined, send)
    : send(command, options);
}

/** Like `commit`, in the scope's own way if it has one. */
export function commitIn<Result>(
  scope: WriteScope,
  command: AtomicCommand,
  options: Omit<GuardOptions, 'guard'>,
  convert: (verdict: Verdict, served: ServedBy) => Result,
): Promise<Result> {
  return scope.commit?.(command, options, convert) ?? commit(scope.context, command, options, convert, scope.keyScope);
}

async function sendWithLeases<Result>(
  context: ClientContext,
  command: AtomicCommand,
  options: CallOptions,
  isIdempotent: boolean,
  send: (sent: AtomicCommand, rest: CallOptions, home?: Partition) => Promise<Result>,
): Promise<Result> {
  const signal = checkSignal(options);
  const deadlineMs = context.clock.monotonicMs() + context.timeoutOf(options);
  const rest = (): CallOptions => ({ signal, timeoutMs: Math.max(1, deadlineMs - context.clock.monotonicMs()) });
  return inOneLayout(context, rest(), (layout) =>
    prepareLeases(context, layout, command, rest).then(
      () => send(command, { ...rest(), onServed: options.onServed }, Partition.ofKey(layout, homeKey(command))),
      (error: unknown) => {
        if (!isIdempotent || !(error instanceof KvorumError) || error.code !== 'lease-expired') throw error;
        // An earlier request with this key may have committed while the lease existed.
        return send(failingAsExpired(context, command), options);
      },
    ),
  );
}

/**
 * Builds a command for the same home group that can only replay a stored result or fail with `lease-expired`, because
 * its lease was never granted.
 */
function failingAsExpired({ random }: ClientContext, command: AtomicCommand): AtomicCommand {
  const key = homeKey(command);
  const expiry = { type: 'lease', lease: drawLeaseId(random, 1) } as const;
  return { type: 'atomic', key, checks: [], operations: [{ type: 'touch', key, expiry }] };
}

function hasLease(operation: TransactionOperation): boolean {
  return leaseOf(operation) !== undefined;
}

function leaseOf(operation: TransactionOperation): LeaseId | undefined {
  return 'expiry' in operation && operation.expiry.type === 'lease' ? operation.expiry.lease : undefined;
}

/** Prepares the command's leases for the groups of its keys. `rest` gives the time left. */
async function prepareLeases(
  context: ClientContext,
  layout: Layout,
  command: AtomicCommand,
  rest: () => CallOptions,
): Promise<void> {
  // A command that will be refused must not extend a lease to another group.
  const problem = admissionProblem({ operation: command, address: undefined }, layout);
  if (problem !== undefined) throw errorOf(problem);
  const parts = new Map<string, Promise<unknown>>();
  for (const operation of command.operations) {
    const [lease, { group, address }] = [leaseOf(operation), Partition.ofKey(layout, operation.key)];
    if (lease !== undefined && !parts.has(`${lease} ${group}`))
      parts.set(`${lease} ${group}`, context.prepareLease(lease, address, rest()));
  }
  await Promise.all(parts.values()).catch(throwAsNotApplied);
}
