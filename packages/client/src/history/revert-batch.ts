/** The writes of a revert that one transaction can hold. Each checks that its key is still as the preview found it. */
import type { AtomicCommand, FailedCheck, TransactionOperation } from '@kvorum/common';
import {
  equalBytes,
  TRANSACTION_BYTES_MAX,
  TRANSACTION_OPERATIONS_MAX,
  TRANSACTION_READ_BYTES_MAX,
} from '@kvorum/common';
import type { ClientContext } from '../calls/context.ts';
import type { CallOptions } from '../calls/key-value.ts';
import { unexpected } from '../calls/boundary/results.ts';
import { atomicCommand, commit } from '../keys/writes/commit.ts';
import { commitLarge } from '../keys/writes/commit-large.ts';
import type { CheckedStep } from '../attachments/collection-head.ts';
import { HEAD_READS_MAX, RELINK_STEPS_MAX, relinkSteps, rereadHead } from '../attachments/collection-head.ts';
import type { Skip, Write } from './differences.ts';
import { PageStore } from '../attachments/page-store.ts';

type WriteStep = CheckedStep & { readonly write: Write };

/** About the size of the hidden keys in a collection's steps. */
const RELINK_KEYS_BYTES = 200;
/** The most attempts of a large transaction with collections. Each rejection reveals the changed keys of one part. */
const LARGE_ATTEMPTS_MAX = 8;

/** The size of a transaction's changes below which the history records every value that it replaces. */
const RECORDED_BYTES_MAX = 2 * 1024 * 1024;

/**
 * The limits of a batch, by kind of transaction. `keyCopies` is how often a key counts against `bytes`. In an ordinary
 * transaction, the check and the operation each name it.
 */
const LIMITS = {
  ordinary: { keys: TRANSACTION_OPERATIONS_MAX, bytes: TRANSACTION_BYTES_MAX, keyCopies: 2 },
  large: { keys: 128_000, bytes: 16 * 1024 * 1024, keyCopies: 1 },
};

export class RevertBatch {
  readonly writes: Write[] = [];
  readonly #limits: typeof LIMITS.ordinary;
  #keys = 0;
  #bytes = 0;
  #readBytes = 0;

  constructor(size: keyof typeof LIMITS) {
    this.#limits = LIMITS[size];
  }

  /** Adds a write. Returns false if the batch is full. An empty batch takes any write. */
  add(write: Write): boolean {
    const { head } = write;
    const keys = this.#keys + 1 + (head === undefined ? 0 : RELINK_STEPS_MAX);
    const headBytes = head === undefined ? 0 : RELINK_KEYS_BYTES + head.owner.length + head.next.length;
    const bytes =
      this.#bytes + headBytes + this.#limits.keyCopies * write.key.length + (write.target.value?.length ?? 0);
    // The check and the operation each read the value.
    const readBytes = this.#readBytes + 2 * (write.present?.length ?? 0);
    const isFull = keys > this.#limits.keys || bytes > this.#limits.bytes || readBytes > TRANSACTION_READ_BYTES_MAX;
    if (isFull && this.writes.length > 0) return false;
    this.writes.push(write);
    this.#keys = keys;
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

/**
 * Commits the writes whose keys have not changed. Returns those writes and the skipped keys, and omits keys that are
 * already in their target state.
 */
export async function commitWrites(
  context: ClientContext,
  planned: readonly Write[],
  options: CallOptions,
): Promise<(Write | Skip)[]> {
  const skipped: Skip[] = [];
  let writes = planned;
  while (writes.length > 0) {
    const steps = writes.flatMap(stepsOf);
    const verdict = await commit(context, commandOf(steps), options, (each) => each);
    if (verdict.type === 'committed') break;
    if (verdict.failed.length === 0) throw unexpected(verdict);
    const failed = new Map(verdict.failed.map((check) => [steps[check.index] as WriteStep, check]));
    writes = await writesToRetry(new PageStore(context, options), steps, failed, skipped);
  }
  return [...writes, ...skipped];
}

/** Like `commitWrites`, in a large transaction. Returns undefined, with nothing written, if the keys keep changing. */
export async function commitInParts(
  context: ClientContext,
  planned: readonly Write[],
  options: CallOptions,
): Promise<(Write | Skip)[] | undefined> {
  const skipped: Skip[] = [];
  let writes = planned;
  for (let attempt = 0; attempt < LARGE_ATTEMPTS_MAX; attempt += 1) {
    const steps = writes.flatMap(stepsOf);
    // A link must not commit without the steps of its head.
    const skipsChanged = steps.length === writes.length;
    const { isCommitted, changed } = await commitLarge(context, steps, options, skipsChanged);
    if (changed.size > 0) writes = await writesToRetry(new PageStore(context, options), steps, changed, skipped);
    if (isCommitted || skipsChanged) return [...writes, ...skipped];
  }
  return undefined;
}

/** The transaction of the steps. Each check has the index of its step. */
export function commandOf(steps: readonly CheckedStep[]): AtomicCommand {
  const checks = steps.map(({ key, version }) => ({ type: 'version', key, version }) as const);
  const operations = steps.map(({ operation }) => operation);
  return atomicCommand(checks, operations, {});
}

/** The step of the key, and then those of its head. */
function stepsOf(write: Write): WriteStep[] {
  const { key, version, head } = write;
  const steps = [{ key, version, operation: operationOf(write) }, ...(head === undefined ? [] : relinkSteps(head))];
  return steps.map((step) => ({ ...step, write }));
}

/** Returns the writes that the failed checks leave possible, with their current heads. Adds the others to `skipped`. */
async function writesToRetry(
  store: PageStore,
  steps: readonly WriteStep[],
  failed: Pick<ReadonlyMap<WriteStep, FailedCheck>, 'get'>,
  skipped: Skip[],
): Promise<Write[]> {
  const unchanged: Write[] = [];
  const withFailedHead = new Set<Write>();
  for (const step of steps) {
    const found = failed.get(step);
    const isOfKey = step.key === step.write.key;
    if (isOfKey && found === undefined) unchanged.push(step.write);
    if (found === undefined) continue;
    if (isOfKey) skipped.push(...skipsOf(step.write, found));
    else withFailedHead.add(step.write);
  }
  if (withFailedHead.size === 0) return unchanged;
  // A gateway that has retained one head is probably retaining the others too.
  const writes: Write[] = [];
  for (let at = 0; at < unchanged.length; at += HEAD_READS_MAX) {
    const some = unchanged.slice(at, at + HEAD_READS_MAX);
    const heads = await Promise.all(some.map(async ({ head }) => head && rereadHead(store, head)));
    for (const [place, write] of some.entries()) {
      const head = heads[place];
      const wouldFailAgain = withFailedHead.has(write) && head?.version === write.head?.version;
      if (write.head === undefined || (head !== undefined && !wouldFailAgain)) writes.push({ ...write, head });
      else skipped.push({ key: write.key, reason: 'missing' });
    }
  }
  return writes;
}

/** Reports a changed key, unless it is in its target state. */
function skipsOf({ key, target }: Write, found: FailedCheck): Skip[] {
  const isDone = target.value ? found.value && equalBytes(found.value, target.value) : found.version === 0;
  return isDone === true ? [] : [{ key, reason: 'changed' }];
}

function operationOf({ key, target: { value }, expiry }: Write): TransactionOperation {
  return value === undefined ? { type: 'delete', key } : { type: 'put', key, value, expiry };
}
