/**
 * Reads the record that a `cas` or a check names, in a bucket with a schema. Stateless.
 *
 * The cluster compares bytes, but the stored bytes may hold defaults and stripped properties that the caller's expected
 * value lacks. The client therefore compares the values itself, and then requires the bytes or the version that it has
 * read. That requirement also makes it safe to put the record's stripped properties back.
 */
import type { Version, Versioned } from '@kvorum/common';
import { equalBytes } from '@kvorum/common';
import { isLink } from '../../calls/boundary/large-redis-values.ts';
import { storedResult } from '../../calls/boundary/results.ts';
import type { ClientContext } from '../../calls/context.ts';
import type { CallOptions } from '../../calls/key-value.ts';
import { keyBytes } from '../../calls/options/arguments.ts';
import type { ValueForms } from './additions.ts';
import { outputOf, runValidating } from './additions.ts';
import type { BucketFormat } from './bucket-format.ts';
import { RoundedReads } from './rounded-numbers.ts';
import { varyingPaths } from './schema-defaults.ts';
import { StrippedProperties, withStripped } from './stripped-properties.ts';
import { differences } from './value-walk.ts';

/** The record's expected version, or its expected value as the caller gave it. */
export type Condition = Version | Uint8Array;

/** A record that meets a condition. */
export interface Match {
  readonly bytes: Uint8Array;
  /** Returns the record's next value with the properties that the schema has stripped from this one. */
  keepStripped(next: Uint8Array): Promise<Uint8Array>;
}

/** Returns a function that gives the time that is left of a call with several requests. */
export function timeLeftOf(context: ClientContext, options: CallOptions): () => number {
  const deadlineMs = context.clock.monotonicMs() + context.timeoutOf(options);
  return () => Math.max(1, deadlineMs - context.clock.monotonicMs());
}

export function readRecord(
  context: ClientContext,
  fullKey: string,
  { signal, timeoutMs }: CallOptions,
): Promise<Versioned | undefined> {
  const options = { signal, timeoutMs, level: 'linearizable' } as const;
  return context.call(() => ({ type: 'get', key: keyBytes(fullKey) }), options, storedResult);
}

/** Returns `undefined` if the record fails the condition, or a value is invalid. The cluster then decides. */
export async function matchOf(
  format: BucketFormat<unknown>,
  key: string,
  condition: Condition,
  record: Versioned | undefined,
): Promise<Match | undefined> {
  if (record === undefined || isLink(record.value)) return undefined;
  const forms = format.formsOf(key);
  const bytes = record.value;
  const stripped = new StrippedProperties();
  try {
    const holds =
      condition instanceof Uint8Array ? await isSame(forms, condition, bytes) : condition === record.version;
    if (!holds) return undefined;
    stripped.note(forms.decode(bytes), await runValidating(outputOf(forms, bytes)));
  } catch {
    return undefined;
  }
  const keepStripped = async (next: Uint8Array): Promise<Uint8Array> => {
    const kept = await runValidating(withStripped(forms, next, stripped.missingFrom(forms.decode(next))));
    if (kept === next) return next;
    const rounded = new RoundedReads();
    rounded.note(format, key, record);
    rounded.checkWrite(format.fullKey(key), kept);
    return kept;
  };
  return { bytes, keepStripped };
}

/** Whether two encoded values have the same output, apart from defaults that differ at each read. */
async function isSame(forms: ValueForms, expected: Uint8Array, stored: Uint8Array): Promise<boolean> {
  if (equalBytes(expected, stored)) return true;
  const output = await runValidating(outputOf(forms, stored));
  // The output may hide a value that the caller has stated, so that value must be the stored one or the one read.
  const given = forms.decode(expected);
  const unread = new Set(differences(given, output).map(({ at }) => at));
  if (differences(given, forms.decode(stored)).some(({ at, isConflict }) => isConflict && unread.has(at))) return false;
  const changes = differences(await runValidating(outputOf(forms, expected)), output);
  if (changes.length === 0) return true;
  const varying = new Set((await Promise.all([varyingPaths(forms, expected), varyingPaths(forms, stored)])).flat());
  return changes.every(({ at }) => varying.has(at));
}
