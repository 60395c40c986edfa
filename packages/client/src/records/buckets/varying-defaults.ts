/**
 * Warns of a stored record that lacks a property whose default differs at each read, such as a random id.
 *
 * State: the fields of each schema that a read has sampled, and the properties that a warning has named. Both are
 * bounded.
 */
import type { Addition, ValueForms } from './additions.ts';
import { fieldOf } from './additions.ts';
import { varyingPaths } from './schema-defaults.ts';
import { pathText } from './value-walk.ts';

const SAMPLES_PER_SCHEMA_MAX = 256;
const WARNINGS_MAX = 256;

const sampled = new WeakMap<object, Set<string>>();
const warned = new Set<string>();

export interface FilledRead {
  readonly schema: object;
  readonly bucket: string;
  readonly key: string;
  readonly bytes: Uint8Array;
  /** What the schema has filled in. */
  readonly filled: readonly Required<Addition>[];
}

/** Validates the record again in the background, if it is the first to lack one of its filled properties. */
export function sampleDefaults(forms: ValueForms, { schema, bucket, key, bytes, filled }: FilledRead): void {
  const fields = sampled.get(schema) ?? new Set<string>();
  sampled.set(schema, fields);
  const samples: Required<Addition>[] = [];
  for (const property of filled) {
    const field = `${bucket}/${fieldOf(property)}`;
    if (fields.has(field) || warned.has(field) || fields.size === SAMPLES_PER_SCHEMA_MAX) continue;
    fields.add(field);
    samples.push(property);
  }
  if (samples.length === 0) return;
  const report = (varying: readonly string[]): void => {
    for (const sample of samples)
      if (varying.some((at) => at.startsWith(pathText(sample.outputPath)))) warn(bucket, key, sample);
  };
  // A validation that fails now has succeeded for the read, and proves nothing about a default.
  varyingPaths(forms, new Uint8Array(bytes)).then(report, () => undefined);
}

function warn(bucket: string, key: string, property: Required<Addition>): void {
  const field = `${bucket}/${fieldOf(property)}`;
  if (warned.has(field) || warned.size === WARNINGS_MAX) return;
  warned.add(field);
  const [record, name] = [`${bucket}/${key}`, property.outputPath.join('.')].map((text) => JSON.stringify(text));
  const cause = `the stored value of ${record} lacks ${name}, and the schema gives it another value at each read`;
  const remedy = 'store a value in each such record, with update() for example';
  process.emitWarning(`${cause}; ${remedy}`, { type: 'KvorumWarning', code: 'KVORUM_VARYING_DEFAULT' });
}
