/**
 * Streams the keys of a group as of one revision, at the pace of the consumer. Backup and verify both use this code and
 * its retry policy.
 */
import type { Clock, NodeId, Version } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import { hasPhrase } from '@kvorum/common/internal';
import type { ClientCore, ClientTimings } from '../core/index.ts';
import type { RetryPolicy } from '../core/steps/retry.ts';
import { errorOf } from '../core/procedures/snapshot-attachment.ts';
import { setStallDeadline } from '../core/steps/steps.ts';
import type { BackupEntry, Block } from './backup-file.ts';
import { cancelled, onAbort } from '../calls/boundary/bridge.ts';
import { timeSlice } from '../calls/boundary/time-slices.ts';
import type { Partition } from '../partitions/partition.ts';
import { splitBehind } from '../partitions/partition.ts';

export interface ExportSettings {
  readonly clock: Pick<Clock, 'setTimer' | 'monotonicMs'>;
  readonly timings: ClientTimings;
  /** The longest time that the member may stay silent. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
}

/** All blocks of an export have the same revision. */
export type ExportBlock =
  | (Extract<Block, { type: 'entries' }> & { readonly revision: Version })
  | Extract<Block, { type: 'group-end' }>;

export function exportRetries({ timings }: ExportSettings): RetryPolicy {
  const { backupPauseMsMin: pauseMsMin, backupPauseMsMax: pauseMsMax, backupAttemptsMax } = timings;
  const mayRetry: RetryPolicy['mayRetry'] = (error, attempt) =>
    error.retryable &&
    splitBehind(error) === undefined &&
    !hasPhrase(error.message, 'unfinished-restore') &&
    attempt < backupAttemptsMax;
  return { pauseMsMin, pauseMsMax, mayRetry };
}

/**
 * Yields the group's entries in key order, from `member` or else from any member. Throws a retryable error if that
 * member is lost, and fails if the partition is outdated. An export that has begun outlasts a split.
 */
export async function* exportGroup(
  core: ClientCore,
  partition: Partition,
  { timeoutMs, signal, timings, clock }: ExportSettings,
  member?: NodeId,
): AsyncGenerator<ExportBlock, void, undefined> {
  partition.checkCurrentIn(core.layout);
  const came: { readonly block: ExportBlock | KvorumError; readonly bytes: number }[] = [];
  let wake = (): void => undefined;
  const add = (block: ExportBlock | KvorumError, bytes = 0): void => {
    came.push({ block, bytes });
    wake();
  };
  let keys = 0;
  const stream = core.export(
    partition.address,
    timings.backupCreditBytes,
    (body, bytes) => {
      if (body.type !== 'page') return;
      keys += body.count;
      const { revision } = body.served;
      add({ type: 'entries', entries: body.entries as readonly BackupEntry[], revision }, bytes);
    },
    (answer) => {
      if (answer.type !== 'reply' || answer.body.type !== 'revision') add(errorOf(answer));
      else add({ type: 'group-end', revision: answer.body.served.revision, keys });
    },
    member,
  );
  const removeListener = onAbort(signal, () => add(cancelled(signal)));
  try {
    for (;;) {
      if (came.length === 0) {
        const advancedMs = () => stream.advancedMs?.();
        const cancelTimer = setStallDeadline(clock, timeoutMs, advancedMs, () =>
          add(new KvorumError('unavailable', `group ${partition.group}: no data received for ${timeoutMs} ms`)),
        );
        await new Promise<void>((resolve) => (wake = resolve));
        cancelTimer();
      }
      for (const { block, bytes } of came.splice(0)) {
        if (block instanceof KvorumError) throw block;
        await timeSlice();
        yield block;
        if (block.type === 'group-end') return;
        stream.grant(bytes);
      }
    }
  } finally {
    removeListener();
    stream.cancel();
  }
}
