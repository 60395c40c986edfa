/** Checks the steps of a migration, and passes one record through them. Stateless. */
import { types } from 'node:util';
import type { TransactionOperation, Versioned } from '@kvorum/common';
import { equalBytes, KEEP_EXPIRY } from '@kvorum/common';
import { badArgument, isPlainObject, keyBytes } from '../../calls/options/arguments.ts';
import type { BucketFormat } from '../buckets/bucket-format.ts';
import { DELETE } from '../buckets/deletion.ts';
import { InvalidValueError } from '../buckets/invalid-value-error.ts';
import type { MigrationStep } from '../buckets/migrations.ts';
import { RecordRead } from '../buckets/record-read.ts';

const NAME_LENGTH_MAX = 200;

export interface NamedStep {
  readonly name: string;
  readonly run: MigrationStep;
}

export function checkSteps(steps: unknown): NamedStep[] {
  if (!isPlainObject(steps))
    throw badArgument("migrate takes an object of named steps, such as { 'add-cents': (order) => ... }", steps);
  return Object.entries(steps).map(([name, run]) => {
    if (name === '' || name.length > NAME_LENGTH_MAX)
      throw badArgument(`the name of a step must have 1 to ${NAME_LENGTH_MAX} characters`, name);
    if (/^\d+$/.test(name))
      throw badArgument('the name of a step must not be an integer, because JavaScript reorders those', name);
    if (typeof run !== 'function') throw badArgument(`the step ${JSON.stringify(name)} must be a function`, run);
    return { name, run: run as MigrationStep };
  });
}

/** Returns the write that the steps ask for, or undefined if the bytes stay. `format` is that of `bucket.raw`. */
export async function writeAfter(
  steps: readonly NamedStep[],
  format: BucketFormat<unknown>,
  key: string,
  stored: Versioned,
): Promise<TransactionOperation | undefined> {
  // The codec or a step may change the bytes that it is given.
  const entry = await format.entryOf(key, { version: stored.version, value: new Uint8Array(stored.value) });
  const storedKey = keyBytes(format.fullKey(key));
  let { value } = entry;
  for (const { name, run } of steps) {
    try {
      value = checkResult(run(value, key));
    } catch (cause) {
      const failure = cause instanceof Error ? cause.message : String(cause);
      const message = `the step ${JSON.stringify(name)} failed (${failure})`;
      const remedy = 'correct the step or the record, and call migrate() again';
      throw new InvalidValueError(format.name, key, [{ message }], stored, cause, remedy);
    }
    if (value === DELETE) return { type: 'delete', key: storedKey };
  }
  const { bytes } = await format.prepareAsRead(key, value);
  if (equalBytes(bytes, stored.value)) return undefined;
  new RecordRead(format, key, stored, entry).refuseRounding();
  return { type: 'put', key: storedKey, value: bytes, expiry: KEEP_EXPIRY };
}

function checkResult(result: unknown): unknown {
  if (result === undefined) throw new TypeError('it returned undefined instead of the record or DELETE');
  if (!types.isPromise(result)) return result;
  // Its rejection must not end the process.
  result.catch(() => undefined);
  throw new TypeError('it returned a promise, but a step must be synchronous');
}
