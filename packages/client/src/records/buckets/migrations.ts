/**
 * The public interface of migrations.
 */
import type { CallOptions } from '../../calls/key-value.ts';

/**
 * A step of {@link Bucket.migrate}. It receives the stored form of a record, which may have any earlier shape, and
 * returns the new form or {@link DELETE}. It must be synchronous, and runs again if its result could not be committed.
 */
export type MigrationStep = (value: ReturnType<JSON['parse']>, key: string) => unknown;

/** What one call of {@link Bucket.migrate} has committed. It omits the work of earlier calls and other instances. */
export interface MigrationProgress {
  /** The number of records that have passed through a step. */
  readonly seen: number;
  /** The number of those records that were rewritten. */
  readonly changed: number;
  /** The number of those records that were deleted. */
  readonly deleted: number;
}

/** Options of {@link Bucket.migrate}. `timeoutMs` applies to each request. */
export interface MigrateOptions extends CallOptions {
  /** Called after each batch of records. The run waits for a promise that it returns, and ends if it throws. */
  readonly onProgress?: ((progress: MigrationProgress) => unknown) | undefined;
}
