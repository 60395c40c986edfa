/**
 * The _ledger_ of a bucket: one key that says how far each step of its migrations has come. Immutable.
 *
 * The key is the bucket's stored prefix with `#index#n#migrations,` in place of the last slash. All releases take it
 * for a key of the bucket's indexes, so tokens and quotas cover it like those, and listings omit it. Its third `#`
 * keeps them from taking it for a marker or an entry, which they would show as an index, or delete.
 *
 * The value is JSON: `{"format":1,"steps":[{"name":"a","done":true},{"name":"b","lastKey":"k"}]}`. A step has passed
 * the records up to its `lastKey`, which is a key within the bucket. A step that has not begun is not listed.
 *
 * Invariant: a step only advances, so no value recurs, and a commit may check the value instead of the version.
 */
import type { TransactionCheck, TransactionOperation } from '@kvorum/common';
import { encodeUtf8, equalBytes, KvorumError, NO_EXPIRY } from '@kvorum/common';
import { textDecoder } from '../../calls/boundary/results.ts';
import { keyBytes } from '../../calls/options/arguments.ts';

const FORMAT = 1;

/** Stands in for a key that follows all records. */
export const END = Symbol('end');

/** The last key that a step has passed. It is empty before the first record. */
export type Position = string | typeof END;

interface StoredStep {
  readonly name: string;
  readonly done?: true;
  readonly lastKey?: string;
}

export function ledgerKeyOf(prefix: string): string {
  return `${prefix.slice(0, -'/'.length)}#index#n#migrations,`;
}

export class Ledger {
  readonly key: string;
  /** Undefined if the key is absent. */
  readonly #bytes: Uint8Array | undefined;
  readonly #positions: ReadonlyMap<string, Position>;

  static decode(key: string, bytes: Uint8Array | undefined): Ledger {
    const steps = bytes === undefined ? [] : stepsIn(bytes);
    if (steps === undefined) throw unreadable(key);
    const positions = new Map<string, Position>(steps.map(({ name, lastKey }) => [name, lastKey ?? END]));
    return new Ledger(key, bytes && new Uint8Array(bytes), positions);
  }

  private constructor(key: string, bytes: Uint8Array | undefined, positions: ReadonlyMap<string, Position>) {
    this.key = key;
    this.#bytes = bytes;
    this.#positions = positions;
  }

  /** The position of the step that is furthest behind. */
  leastOf(names: readonly string[]): Position {
    return names.map((name) => this.#positionOf(name)).reduce((a, b) => (isBefore(b, a) ? b : a), END);
  }

  hasPassed(name: string, position: Position): boolean {
    return !isBefore(this.#positionOf(name), position);
  }

  /** Other steps keep their positions, because they belong to other versions of the application. */
  advancedTo(position: Position, names: readonly string[]): Ledger {
    const positions = new Map(this.#positions);
    for (const name of names) if (!this.hasPassed(name, position)) positions.set(name, position);
    const steps = Array.from(positions, ([name, at]): StoredStep => {
      return at === END ? { name, done: true } : { name, lastKey: at };
    });
    return new Ledger(this.key, encodeUtf8(JSON.stringify({ format: FORMAT, steps })), positions);
  }

  isStoredAs(bytes: Uint8Array | undefined): boolean {
    return bytes === undefined || this.#bytes === undefined ? bytes === this.#bytes : equalBytes(bytes, this.#bytes);
  }

  /** The check that this is the stored ledger. */
  check(): TransactionCheck {
    const key = keyBytes(this.key);
    const value = this.#bytes;
    return value === undefined ? { type: 'version', key, version: 0 } : { type: 'value', key, value };
  }

  /** The operation that stores a result of `advancedTo`. */
  put(): TransactionOperation {
    return { type: 'put', key: keyBytes(this.key), value: this.#bytes as Uint8Array, expiry: NO_EXPIRY };
  }

  #positionOf(name: string): Position {
    return this.#positions.get(name) ?? '';
  }
}

/** Compares as a scan does. JavaScript orders the characters above U+FFFF differently. */
function isBefore(a: Position, b: Position): boolean {
  if (a === END || b === END) return a !== END;
  return Buffer.compare(Buffer.from(a), Buffer.from(b)) < 0;
}

/** Returns undefined unless the bytes are a ledger of this format. */
function stepsIn(bytes: Uint8Array): StoredStep[] | undefined {
  try {
    const { format, steps } = JSON.parse(textDecoder.decode(bytes)) as Record<string, unknown>;
    return format === FORMAT && Array.isArray(steps) && steps.every(isStoredStep) ? steps : undefined;
  } catch {
    return undefined;
  }
}

function isStoredStep(step: unknown): step is StoredStep {
  const { name, done, lastKey } = Object(step) as Record<string, unknown>;
  return typeof name === 'string' && (done === true ? lastKey === undefined : typeof lastKey === 'string');
}

function unreadable(key: string): KvorumError {
  const cause = "the key that records the bucket's migrations is damaged, or a newer release has written it";
  const remedy = 'upgrade the client, revert the key, or delete it to run every step again';
  return Object.assign(new KvorumError('unsupported', `${cause}; ${remedy}`), { key });
}
