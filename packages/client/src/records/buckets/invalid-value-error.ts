/**
 * The error for a value that does not fit the codec or schema of its bucket.
 */
import type { Version, Versioned } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import type { SchemaIssue } from './standard-schema.ts';

const ISSUES_IN_MESSAGE = 3;

/** A `KvorumError` with the code `invalid-value`. Nothing was written. */
export class InvalidValueError extends KvorumError {
  /** The name of the bucket. */
  readonly bucket: string;
  /** The key within the bucket. */
  override readonly key: string;
  /**
   * The schema's issues. If the codec or the validator threw, one issue with its message; `cause` is then the
   * exception.
   */
  readonly issues: readonly SchemaIssue[];
  /** The version of the stored value; `undefined` if a write was refused. */
  readonly version: Version | undefined;
  /** The stored bytes; `undefined` if a write was refused, or the key holds a large Redis value. */
  readonly raw: Uint8Array | undefined;

  /** @internal */
  constructor(
    bucket: string,
    key: string,
    issues: readonly SchemaIssue[],
    stored?: Partial<Versioned>,
    cause?: unknown,
    remedy?: string,
  ) {
    const name = JSON.stringify(`${bucket}/${key}`);
    const subject =
      stored === undefined ? `the value for ${name}` : `the stored value of ${name} (version ${stored.version})`;
    const message = `${subject} is invalid: ${summary(issues)}`;
    super('invalid-value', remedy === undefined ? message : `${message}; ${remedy}`, { cause });
    this.bucket = bucket;
    this.key = key;
    this.issues = issues;
    this.version = stored?.version;
    this.raw = stored?.value;
  }
}

export function pathOf({ path = [] }: SchemaIssue): string[] {
  return Array.from(path, (part) => String(typeof part === 'object' && part !== null ? part.key : part));
}

function summary(issues: readonly SchemaIssue[]): string {
  const shown = Array.from(issues.slice(0, ISSUES_IN_MESSAGE), (issue) => {
    const { message } = issue;
    const place = pathOf(issue).join('.');
    return place === '' ? message : `${place}: ${message}`;
  });
  if (issues.length > shown.length) shown.push(`and ${issues.length - shown.length} more`);
  return shown.join('; ');
}
