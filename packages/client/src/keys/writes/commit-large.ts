/** Commits a large transaction without blocking the event loop. Stateless. */
import type { KeyStep, LargeOutcome } from '../../core/procedures/large-transaction.ts';
import { LargeTransaction } from '../../core/procedures/large-transaction.ts';
import type { Submitted } from '../../core/procedures/requests.ts';
import type { Action } from '../../core/steps/steps.ts';
import { run } from '../../core/steps/steps.ts';
import { toPromise } from '../../calls/boundary/bridge.ts';
import type { ClientContext } from '../../calls/context.ts';
import { layoutWithLog } from '../../calls/current-layout.ts';
import type { CallOptions } from '../../calls/key-value.ts';
import { forEachInSlices } from '../../calls/boundary/time-slices.ts';

/** Commits the steps as one large transaction. The timeout of `options` applies to each part. */
export async function commitLarge(
  context: ClientContext,
  steps: Iterable<KeyStep>,
  options: CallOptions,
  skipsChanged = false,
): Promise<LargeOutcome> {
  await layoutWithLog(context, 'a transaction of this size', options);
  const replies: Submitted[] = [];
  const transaction = new LargeTransaction(context, context.core, {
    requestMs: context.timeoutOf(options),
    skipsChanged,
    onReply: (submitted) => {
      if (options.onServed) replies.push(submitted);
    },
  });
  await forEachInSlices(steps, (step) => transaction.add(step));
  const commit: Action<LargeOutcome> = (leftMs, done) =>
    run(transaction.commit(), () => context.clock.monotonicMs(), leftMs, done);
  const outcome = await toPromise(commit, options.signal, undefined, Infinity);
  // The application's callback must not run inside the core.
  for (const { reply, group } of replies) context.servedBy(reply, group, options);
  return outcome;
}
