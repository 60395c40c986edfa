/** The messages and shared memory through which batch-thread.ts and thread-main.ts communicate. */
import type { Stored } from '../../data/draft-host.ts';
import type { Batch, Outcome } from '../run-batch.ts';

/** A place in the shared memory: the index of the step that is running, or -1 before the first. */
export const STEP = 0;
/** A place in the shared memory: 1 from a `ReadRequest` until its answer has been posted. */
export const IS_WAITING = 1;
/** A place in the shared memory: 1 once the run has assumed that a key is absent. */
export const HAS_ASSUMED = 2;

export interface ThreadTask {
  /** The batch to run. A large batch and its outcome are packed; see pieces.ts. */
  readonly batch: Batch;
  readonly mayAssume: boolean;
  readonly shared: Int32Array;
}

/**
 * A run that has assumed keys to be absent. Its outcome counts only if they are. The gateway reads only `keys`; the
 * commit or the validation checks `expected`.
 */
export interface Assumed {
  readonly type: 'assumed';
  readonly keys: readonly string[];
  readonly expected: readonly string[];
  /** Undefined if the run was stopped. */
  readonly outcome?: Outcome;
}

export type ThreadOutcome = Outcome | Assumed;

export interface ReadRequest {
  readonly type: 'read';
  readonly needs: readonly string[];
  /** The keys that the batch will probably need later. */
  readonly guesses: readonly string[];
}

/** The new reads, or false if the batch must end. */
export type ReadAnswer = (readonly [need: string, stored: Stored | undefined])[] | false;
