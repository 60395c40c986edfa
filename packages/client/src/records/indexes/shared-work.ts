/** Lets a call wait for work that other calls share, and that it therefore must not cancel. Stateless. */
import type { KvorumError } from '@kvorum/common';
import { deadlineMissed, throwAsNotApplied } from '../../core/steps/errors.ts';
import { setDeadline, waiting } from '../../core/steps/steps.ts';
import { toPromise } from '../../calls/boundary/bridge.ts';
import type { ClientContext } from '../../calls/context.ts';
import type { CallOptions } from '../../calls/key-value.ts';
import { KeySource } from './key-source.ts';
import type { StoredIndex } from './stored-index.ts';

export interface Shared<Result> {
  running?: Promise<Result> | undefined;
}

/** Waits until the caller's own deadline or cancellation. Without `timeoutMs`, there is no deadline. */
export async function awaitShared<Result>(
  { clock }: ClientContext,
  work: Promise<Result>,
  { signal, timeoutMs = Infinity }: CallOptions,
  timedOut: () => KvorumError,
): Promise<Result> {
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  const settled = Promise.allSettled([work]);
  const end = waiting<void>((finish) => {
    void settled.then(() => finish());
    const leftMs = (): number => deadlineMs - clock.monotonicMs();
    return [setDeadline(clock, leftMs, () => finish(timedOut()))];
  });
  await toPromise(end, signal);
  return work;
}

/** Lets a write wait for work that prepares an index. */
export function shareForWrite<Result>(
  { context, options }: Pick<KeySource, 'context' | 'options'>,
  index: StoredIndex,
  shared: Shared<Result>,
  work: (source: KeySource) => Promise<Result>,
): Promise<Result> {
  const timedOut = () => deadlineMissed(`while the write prepared ${index.title}`);
  return awaitShared(context, startShared(context, shared, work), options, timedOut).catch(throwAsNotApplied);
}

/** Starts the work, unless it is running. */
export function startShared<Result>(
  context: ClientContext,
  shared: Shared<Result>,
  work: (source: KeySource) => Promise<Result>,
): Promise<Result> {
  shared.running ??= KeySource.use(context, {}, work).finally(() => (shared.running = undefined));
  return shared.running;
}
