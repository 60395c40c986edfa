/**
 * A record that the application has read, and may write back.
 *
 * State: a copy of the schema's output, and the stored numbers that the codec has rounded.
 */
import type { Versioned } from '@kvorum/common';
import type { BucketFormat } from './bucket-format.ts';
import type { BucketEntry } from './buckets.ts';
import { inexactNumbersIn, roundingOf } from './codecs.ts';
import { InvalidValueError } from './invalid-value-error.ts';
import { ValueCopy } from './value-copy.ts';
import type { Original } from './write-back.ts';

export class RecordRead {
  readonly stored: Versioned;
  /** Undefined if the read has applied no schema. */
  readonly original: Original | undefined;
  /** The stored text of each rounded number. */
  readonly rounded: readonly string[];
  readonly #format: BucketFormat<unknown>;
  readonly #key: string;

  /** `entry` is undefined for an invalid record. The application must not have received it yet. */
  constructor(format: BucketFormat<unknown>, key: string, stored: Versioned, entry: BucketEntry<unknown> | undefined) {
    this.stored = stored;
    this.#format = format;
    this.#key = key;
    if (format.readsOutput && entry !== undefined)
      this.original = {
        forms: format.formsOf(key),
        bytes: new Uint8Array(stored.value),
        output: new ValueCopy(entry.value),
      };
    const inexact = inexactNumbersIn(stored.value);
    const kept = new Set(inexact.length === 0 ? [] : this.#numbersKept());
    this.rounded = inexact.filter((literal) => !kept.has(literal));
  }

  /** Throws if the record has a rounded number that a write depends on. A write of the record itself depends on all. */
  refuseRounding(dependsOn: (number: number) => boolean = () => true): void {
    const literal = this.rounded.find((each) => dependsOn(Number(each)));
    if (literal === undefined) return;
    const remedy =
      "store the number as a string, use a codec that keeps it, or replace the value with the bucket's put";
    const message = `${roundingOf(literal)}, so nothing was written; ${remedy}`;
    throw new InvalidValueError(this.#format.name, this.#key, [{ message }], this.stored);
  }

  /** A codec of the application may keep numbers that JavaScript's own JSON cannot. */
  #numbersKept(): string[] {
    const forms = this.#format.formsOf(this.#key);
    try {
      return inexactNumbersIn(forms.encode(forms.decode(this.stored.value)));
    } catch {
      return [];
    }
  }
}
