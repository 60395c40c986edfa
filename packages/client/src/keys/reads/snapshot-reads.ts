/** What the reads of one instant share: the option `snapshot`, and the way to run their procedures. */
import { clientClosed, throwAsNotApplied } from '../../core/steps/errors.ts';
import type { Action, Steps } from '../../core/steps/steps.ts';
import { run } from '../../core/steps/steps.ts';
import { badRequest, checkFlag, checkLevel, checkSignal } from '../../calls/options/arguments.ts';
import { toPromise } from '../../calls/boundary/bridge.ts';
import type { ClientContext } from '../../calls/context.ts';
import type { CallOptions, GetManyOptions } from '../../calls/key-value.ts';

/** Returns the option `snapshot`. Throws if it is not a boolean, or is combined with a weaker level. */
export function wantsSnapshot(options: GetManyOptions | null): boolean {
  if (options === null || checkFlag('snapshot', options?.snapshot ?? false) === false) return false;
  if (checkLevel(options) !== undefined)
    throw badRequest(`a snapshot is linearizable; omit the level ${options.level}`);
  return true;
}

/** Runs a procedure that only reads, within the timeout of one call. */
export function runReads<Result>(context: ClientContext, steps: Steps<Result>, options: CallOptions): Promise<Result> {
  if (context.isClosing) throw clientClosed();
  const action: Action<Result> = (timeoutMs, done) => run(steps, () => context.clock.monotonicMs(), timeoutMs, done);
  return toPromise(action, checkSignal(options), 'the read', context.timeoutOf(options)).catch(throwAsNotApplied);
}
