/** The writes of a revert that one transaction can hold. Each checks that its key is still as the preview found it. */
import type { FailedCheck, GroupId, TransactionOperation } from '@kvorum/common';
import {
  equalBytes,
  TRANSACTION_BYTES_MAX,
  TRANSACTION_OPERATIONS_MAX,
  TRANSACTION_READ_BYTES_MAX,
} from '@kvorum/common';
import type { ClientContext } from '../context.ts';
import type { CallOptions } from '../key-value.ts';
import { unexpected } from '../calls/results.ts';
import { atomicCommand, commit } from '../writes/commit.ts';
import { commitLarge } from '../writes/commit-large.ts';
import type { Skip, Write } from './differences.ts';

/** The size of a transaction's changes below which the history records every value that it replaces. */
const RECORDED_BYTES_MAX = 2 * 1024 * 1024;

/**
 * The limits of a batch, by kind of transaction. `keyCopies` is how often a key counts against `bytes`. In an ordinary transaction,
 * the check and the operation each name it.
 */
const LIMITS = {
  ordinary: { keys: TRANSACTION_OPERATIONS_MAX, bytes: TRANSACTION_BYTES_MAX, keyCopies: 2 },
  large: { keys: 128_000, bytes: 16 * 1024 * 1024, keyCopies: 1 },
};

export class RevertBatch {
  readonly writes: Write[] = [];
  readonly #groups = new Set<GroupId>();
  readonly #limits: typeof LIMITS.ordinary;
  readonly #partitionsMax: number;
  #bytes = 0;
  #readBytes = 0;

  constructor(size: keyof typeof LIMITS, partitionsMax: number) {
    this.#partitionsMax = partitionsMax;
    this.#limits = LIMITS[size];
  }

  /** Adds a write. Returns false if the batch is full. An empty batch takes any write. */
  add(write: Write, group: GroupId): boolean {
    const bytes = this.#bytes + this.#limits.keyCopies * write.key.length + (write.target.value?.length ?? 0);
    // The check and the operation each read the value.
    const readBytes = this.#readBytes + 2 * (write.present?.length ?? 0);
    const isFull =
      this.writes.length === this.#limits.keys ||
      bytes > this.#limits.bytes ||
      readBytes > TRANSACTION_READ_BYTES_MAX ||
      (this.#groups.size === this.#partitionsMax && !this.#groups.has(group));
    if (isFull && this.writes.length > 0) return false;
    this.writes.push(write);
    this.#groups.add(group);
    this.#bytes = bytes;
    this.#readBytes = readBytes;
    return true;
  }
}

/** Whether the history would keep every value that these writes replace in one transaction. */
export function keepsPreviousValues(writes: readonly Write[]): boolean {
  let bytes = 0;
  for (const { key, target, present } of writes)
    bytes += key.length + (target.value?.length ?? 0) + (present?.length ?? 0);
  return bytes <= RECORDED_BYTES_MAX || writes.length === 1;
}

/** Commits the writes whose keys have not changed. Returns those writes and the skipped keys, and omits keys that are already in their target state. */
export async function commitWrites(
  context: ClientContext,
  planned: readonly Write[],
  options: CallOptions,
): Promise<(Write | Skip)[]> {
  const skipped: Skip[] = [];
  let writes = planned;
  while (writes.length > 0) {
    const checks = writes.map(({ key, version }) => ({ type: 'version', key, version }) as const);
    const operations = writes.map(operationOf);
    const verdict = await commit(context, atomicCommand(checks, operations, {}), options, (each) => each);
    if (verdict.type === 'committed') break;
    const failed = new Map(verdict.failed.map((check) => [check.index, check]));
    const rest = writes.filter((write, index) => {
      const found = failed.get(index);
      if (found === undefined) return true;
      skipped.push(...skipsOf(write, found));
      return false;
    });
    if (rest.length === writes.length) throw unexpected(verdict);
    writes = rest;
  }
  return [...writes, ...skipped];
}

/** Like `commitWrites`, in a large transaction. */
export async function commitInParts(
  context: ClientContext,
  planned: readonly Write[],
  options: CallOptions,
): Promise<(Write | Skip)[]> {
  const steps = planned.map((write) => ({
    key: write.key,
    version: write.version,
    operation: operationOf(write),
    write,
  }));
  const { changed } = await commitLarge(context, steps, options, true);
  return steps.flatMap<Write | Skip>((step) => {
    const found = changed.get(step);
    return found === undefined ? step.write : skipsOf(step.write, found);
  });
}

/** Reports a changed key, unless it is in its target state. */
function skipsOf({ key, target }: Write, found: FailedCheck): Skip[] {
  const isDone = target.value ? found.value && equalBytes(found.value, target.value) : found.version === 0;
  return isDone === true ? [] : [{ key, reason: 'changed' }];
}

function operationOf({ key, target: { value }, expiry }: Write): TransactionOperation {
  return value === undefined ? { type: 'delete', key } : { type: 'put', key, value, expiry };
}
