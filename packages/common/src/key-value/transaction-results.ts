/** The results of an `atomic` command, and their encoding. */
import type { Reader, Writer } from '../codec.ts';
import { TRANSACTION_CHECKS_MAX, TRANSACTION_OPERATIONS_MAX } from '../limits.ts';
import { readFound, readKind, readOptionalBytes, writeFound, writeOptionalBytes } from './fields.ts';
import type { Version, Versioned } from './records.ts';

/** The result of one operation of a transaction. @internal */
export type StepResult =
  | { readonly type: 'written'; readonly version: Version }
  | { readonly type: 'deleted'; readonly existed: boolean; readonly version: Version }
  | { readonly type: 'added'; readonly version: Version; readonly value: bigint }
  | { readonly type: 'value'; readonly found: Versioned | undefined }
  | { readonly type: 'touched'; readonly existed: boolean };

/** @internal */
export interface FailedCheck {
  /** The position in the command's checks. */
  readonly index: number;
  /** The key's current version; 0 if it is absent. */
  readonly version: Version;
  /** Undefined if the key is absent, or if the reply has no room for the value. */
  readonly value?: Uint8Array | undefined;
}

/** @internal */
export interface Committed {
  readonly type: 'committed';
  readonly version: Version;
  /** One per operation, in order. */
  readonly results: readonly StepResult[];
}

/** @internal */
export interface Rejected {
  readonly type: 'rejected';
  readonly failed: readonly FailedCheck[];
  readonly version?: undefined;
}

// A type's index is its tag on the wire.
const stepTypes = ['written', 'deleted', 'added', 'value', 'touched'] as const;

export function writeCommitted(writer: Writer, { version, results }: Committed): void {
  writer.uint(version).list(results, writeStepResult);
}

export function readCommitted(reader: Reader): Committed {
  return {
    type: 'committed',
    version: reader.uint(),
    results: reader.list(TRANSACTION_OPERATIONS_MAX, readStepResult),
  };
}

export function writeRejected(writer: Writer, { failed }: Rejected): void {
  writer.list(failed, (w, { index, version, value }) => writeOptionalBytes(w.uint(index).uint(version), value));
}

export function readRejected(reader: Reader): Rejected {
  const failed = reader.list(TRANSACTION_CHECKS_MAX, (r) => ({
    index: r.uint(TRANSACTION_CHECKS_MAX - 1),
    version: r.uint(),
    value: readOptionalBytes(r),
  }));
  return { type: 'rejected', failed };
}

function writeStepResult(writer: Writer, result: StepResult): void {
  writer.u8(stepTypes.indexOf(result.type));
  switch (result.type) {
    case 'written':
      return void writer.uint(result.version);
    case 'deleted':
      return void writer.uint(result.version).bool(result.existed);
    case 'added':
      return void writer.uint(result.version).i64(result.value);
    case 'value':
      return writeFound(writer, result.found);
    case 'touched':
      return void writer.bool(result.existed);
  }
}

function readStepResult(reader: Reader): StepResult {
  const type = readKind(reader, stepTypes);
  switch (type) {
    case 'written':
      return { type, version: reader.uint() };
    case 'deleted':
      return { type, version: reader.uint(), existed: reader.bool() };
    case 'added':
      return { type, version: reader.uint(), value: reader.i64() };
    case 'value':
      return { type, found: readFound(reader) };
    case 'touched':
      return { type, existed: reader.bool() };
  }
}
