/** Implements `getMany` with `snapshot`: checks the arguments, and runs core/procedures/snapshot-read.ts. */
import { clientClosed, throwAsNotApplied } from '../../core/steps/errors.ts';
import { readHost } from '../../core/procedures/read-host.ts';
import { readSnapshot } from '../../core/procedures/snapshot-read.ts';
import type { Action, Steps } from '../../core/steps/steps.ts';
import { run } from '../../core/steps/steps.ts';
import { badRequest, checkFlag, checkLevel, checkSignal } from '../options/arguments.ts';
import { toPromise } from '../calls/bridge.ts';
import type { ClientContext } from '../context.ts';
import { requireLog } from '../current-layout.ts';
import type { Bytes, CallOptions, GetManyOptions, GetResult } from '../key-value.ts';
import { getResult } from '../calls/results.ts';
import type { View } from '../view.ts';

/** Returns the option `snapshot`. Throws if it is not a boolean, or is combined with a weaker level. */
export function wantsSnapshot(options: GetManyOptions | null): boolean {
  if (options === null || checkFlag('snapshot', options?.snapshot ?? false) === false) return false;
  if (checkLevel(options) !== undefined)
    throw badRequest(`a snapshot is linearizable; omit the level ${options.level}`);
  return true;
}

export async function getSnapshot(
  { context, scope }: View,
  keys: readonly Bytes[],
  options: GetManyOptions,
): Promise<(GetResult | undefined)[]> {
  const names = Array.from(keys, (key) => scope.key(key));
  requireLog(context.core.layout ?? (await context.ready(options)), 'snapshot reads');
  const reads = await runReads(context, readSnapshot(readHost(context.core), names), options);
  return reads.map(({ found, group, served }) => {
    const reply = { type: 'value', found, served } as const;
    return getResult(reply, context.servedBy(reply, group, options));
  });
}

/** Runs a procedure that only reads, within the timeout of one call. */
export function runReads<Result>(context: ClientContext, steps: Steps<Result>, options: CallOptions): Promise<Result> {
  if (context.isClosing) throw clientClosed();
  const action: Action<Result> = (timeoutMs, done) => run(steps, () => context.clock.monotonicMs(), timeoutMs, done);
  return toPromise(action, checkSignal(options), 'the read', context.timeoutOf(options)).catch(throwAsNotApplied);
}
