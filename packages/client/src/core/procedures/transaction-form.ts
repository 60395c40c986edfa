/**
 * Chooses the form in which a transaction commits. Stateless.
 *
 * - `ordinary`: one command within the limits of `client.atomic()`.
 * - `extended`: one command with higher limits.
 * - `multi-part`: a `LargeTransaction`. The cluster commits one at a time.
 */
import type { Layout, TransactionCheck, TransactionOperation } from '@kvorum/common';
import { groupOfKey, TRANSACTION_BYTES_MAX, TRANSACTION_CHECKS_MAX, TRANSACTION_OPERATIONS_MAX } from '@kvorum/common';
import {
  ATTACHMENT_ID_BYTES,
  attachmentIdBeside,
  EXTENDED_TRANSACTION_BYTES_MAX,
  EXTENDED_TRANSACTION_STEPS_MAX,
  extendedOverheadOf,
  keyOfId,
} from '@kvorum/common/internal';
import type { ClientPorts } from '../routing/client-ports.ts';

export type TransactionForm = 'ordinary' | 'extended' | 'multi-part';

/** A check or an operation. A string has one character per byte, so that a gateway can ask before it encodes. */
interface SizedStep {
  readonly type?: (TransactionCheck | TransactionOperation)['type'];
  readonly key: Uint8Array | string;
  readonly value?: Uint8Array | string;
}

/** The most unchecked deletes in one command. More would delay a replica's heartbeats. */
const BLIND_DELETES_MAX = 8000;

/**
 * Returns the smallest form whose limits the steps meet. A command can still be refused as `too-large`: for the stored
 * values that it reads, or because its routing key and `extensionCheck` take it past a limit. `bytesOf` weighs
 * steps that hold more than a key and a value.
 */
export function formOf<Check extends SizedStep, Operation extends SizedStep>(
  checks: readonly Check[],
  operations: readonly Operation[],
  bytesOf: (step: Check | Operation) => number = dataBytesOf,
): TransactionForm {
  if (Math.max(checks.length, operations.length) > EXTENDED_TRANSACTION_STEPS_MAX) return 'multi-part';
  const bytes = sum(checks, bytesOf) + sum(operations, bytesOf);
  const hasFewSteps = checks.length <= TRANSACTION_CHECKS_MAX && operations.length <= TRANSACTION_OPERATIONS_MAX;
  if (hasFewSteps && bytes <= TRANSACTION_BYTES_MAX) return 'ordinary';
  const isBlindDelete = checks.length === 0 && operations.every(({ type }) => type === 'delete');
  if (isBlindDelete && operations.length > BLIND_DELETES_MAX) return 'multi-part';
  const overhead = sum([...checks, ...operations], ({ key }) => extendedOverheadOf(key.length));
  return bytes + overhead > EXTENDED_TRANSACTION_BYTES_MAX ? 'multi-part' : 'extended';
}

/**
 * Returns the check that marks a command as extended on the wire, where the mark is any hidden key. The check always
 * holds, and lies in the group of `key`, so it adds no group to the transaction.
 */
export function extensionCheck(key: Uint8Array, layout: Layout, random: ClientPorts['random']): TransactionCheck {
  const digits = Array.from({ length: ATTACHMENT_ID_BYTES }, () => (random.nextUint32() % 36).toString(36));
  const id = attachmentIdBeside(key, digits.join(''), (each) => groupOfKey(layout, each));
  return { type: 'version', key: keyOfId('attachment', id), version: 0 };
}

function dataBytesOf({ key, value }: SizedStep): number {
  return key.length + (value?.length ?? 0);
}

function sum<Step>(steps: readonly Step[], bytesOf: (step: Step) => number): number {
  return steps.reduce((total, step) => total + bytesOf(step), 0);
}
