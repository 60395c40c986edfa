/** The query that sums the keys of a range by the next segment of their names, one page at a time. */
import type { Reader, Writer } from '../encoding/codec.ts';
import type { Paged } from './page-run.ts';
import type { AnswerDefinition, Definition } from './definitions.ts';
import { rangeProblem, rangeScope } from './definitions.ts';
import { anyBytes, readOptionalBytes, writeOptionalBytes } from '../encoding/fields.ts';

/** A number of keys, and the size of their names and values. @internal */
export interface Use {
  keys: number;
  bytes: number;
}

/** @internal */
export const SEPARATORS_MAX = 16;
/** @internal */
export const SEPARATOR_BYTES_MAX = 16;

/** @internal */
export interface UsageQuery extends Paged {
  readonly type: 'usage';
  readonly key: Uint8Array;
  readonly end: Uint8Array | undefined;
  /**
   * Where the search for a separator starts. A key counts towards its prefix that ends with the first one, or else
   * towards itself.
   */
  readonly offset: number;
  readonly separators: readonly Uint8Array[];
}

/** @internal */
export interface UsageRow extends Use {
  readonly name: Uint8Array;
  /**
   * The heads of the attachments that `bytes` leaves out, because they are in another group or too large for the page.
   */
  readonly heads: Uint8Array[];
}

/** @internal */
export interface UsageAnswer {
  readonly type: 'usage';
  /** The rows, in the order of their names. The next page may continue the last one. */
  readonly rows: readonly UsageRow[];
  readonly next: Uint8Array | undefined;
  /** The prefixes of the sender's token, if the range reaches outside them. Nothing is counted then. */
  readonly allowed: readonly Uint8Array[];
}

export const usageQuery: Definition<UsageQuery> = {
  tag: 8,
  displayName: 'du',
  metricLabel: 'scan',
  scope: rangeScope,
  isGroupAddressed: true,
  write: (writer, { end, offset, separators }) => {
    writeOptionalBytes(writer, end);
    writeKeys(writer.uint(offset), separators);
  },
  read: (reader, key) => ({
    type: 'usage',
    key,
    end: readOptionalBytes(reader),
    offset: reader.uint(),
    separators: reader.list(SEPARATORS_MAX, (r) => r.bytes(SEPARATOR_BYTES_MAX)),
  }),
  problem: rangeProblem,
};

export const usageAnswer: AnswerDefinition<UsageAnswer> = {
  write: (writer, { rows, next, allowed }) => {
    writer.list(rows, (w, { name, keys, bytes, heads }) => writeKeys(w.bytes(name).uint(keys).uint(bytes), heads));
    writeOptionalBytes(writer, next);
    writeKeys(writer, allowed);
  },
  read: (reader) => ({
    type: 'usage',
    rows: reader.list(anyBytes, (r) => ({
      name: r.bytes(anyBytes),
      keys: r.uint(),
      bytes: r.uint(),
      heads: readKeys(r),
    })),
    next: readOptionalBytes(reader),
    allowed: readKeys(reader),
  }),
  payloadBytes: ({ rows }) =>
    rows.reduce((sum, { name, heads }) => sum + name.length + heads.length * (heads[0]?.length ?? 0), 0),
};

/** @internal */
export function noUse(): Use {
  return { keys: 0, bytes: 0 };
}

/** Adds to `sum` in place, and returns it. @internal */
export function addUse(sum: Use, { keys, bytes }: Use, sign = 1): Use {
  sum.keys += sign * keys;
  sum.bytes += sign * bytes;
  return sum;
}

function writeKeys(writer: Writer, keys: readonly Uint8Array[]): void {
  writer.list(keys, (w, key) => w.bytes(key));
}

function readKeys(reader: Reader): Uint8Array[] {
  return reader.list(anyBytes, (r) => r.bytes(anyBytes));
}
