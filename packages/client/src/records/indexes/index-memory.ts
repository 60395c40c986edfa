/**
 * Keeps one value per client and stored index. Applications open a bucket for each request, and have a namespace for
 * each tenant, so the values belong to no bucket object, and their number is bounded. Forgetting a value must be safe.
 */
import type { ClientContext } from '../../calls/context.ts';
import type { StoredIndex } from './stored-index.ts';

const INDEXES_MAX = 10_000;

export class IndexMemory<Value> {
  readonly #create: (context: ClientContext) => Value;
  readonly #keyOf: (index: StoredIndex) => string;
  readonly #byClient = new WeakMap<ClientContext, Map<string, Value>>();

  /** By default, all functions that use a copy of an index share its value. */
  constructor(create: (context: ClientContext) => Value, keyOf = (index: StoredIndex): string => index.marker) {
    this.#create = create;
    this.#keyOf = keyOf;
  }

  of(context: ClientContext, index: StoredIndex): Value {
    const key = this.#keyOf(index);
    const values = this.#valuesOf(context);
    let value = values.get(key);
    if (value !== undefined) return value;
    if (values.size === INDEXES_MAX) values.delete(values.keys().next().value as string);
    value = this.#create(context);
    values.set(key, value);
    return value;
  }

  /** Forgets the oldest values that have a size, until the sizes of the rest add up to `sizeMax` at most. */
  trim(context: ClientContext, sizeOf: (value: Value) => number, sizeMax: number): void {
    const values = this.#valuesOf(context);
    let size = [...values.values()].reduce((sum, value) => sum + sizeOf(value), 0);
    for (const [key, value] of values) {
      if (size <= sizeMax) return;
      size -= sizeOf(value);
      if (sizeOf(value) > 0) values.delete(key);
    }
  }

  #valuesOf(context: ClientContext): Map<string, Value> {
    const values = this.#byClient.get(context) ?? new Map<string, Value>();
    if (values.size === 0) this.#byClient.set(context, values);
    return values;
  }
}
