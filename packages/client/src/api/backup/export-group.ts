/** Streams the keys of a group as of one revision, at the pace of the consumer. Backup and verify share this code and its retry policy. */
import type { Clock, GroupId, KeyRange, NodeId, ScanQuery, Version } from '@kvorum/common';
import { KvorumError, NO_KEY, PAGE_KEYS_MAX } from '@kvorum/common';
import { SAVED_HIDDEN_KEYS } from '@kvorum/common/internal';
import type { ClientCore, ClientTimings } from '../../core/index.ts';
import type { RetryPolicy } from '../../core/steps/retry.ts';
import type { ClusterSnapshot } from '../../core/procedures/snapshot.ts';
import { errorOf } from '../../core/procedures/snapshot.ts';
import { setStallDeadline } from '../../core/steps/steps.ts';
import type { BackupEntry, Block } from './backup-file.ts';
import { cancelled, onAbort, toPromise } from '../calls/bridge.ts';
import { timeSlice } from '../calls/time-slices.ts';

export interface ExportSettings {
  readonly clock: Pick<Clock, 'setTimer' | 'monotonicMs'>;
  readonly timings: ClientTimings;
  /** The longest time that the member may stay silent. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
}

/** All parts of an export have the same revision. */
export type Part =
  (Extract<Block, { type: 'entries' }> & { readonly revision: Version }) | Extract<Block, { type: 'group-end' }>;

export function exportRetries({ timings }: ExportSettings): RetryPolicy {
  const { backupPauseMsMin: pauseMsMin, backupPauseMsMax: pauseMsMax, backupAttemptsMax } = timings;
  return { pauseMsMin, pauseMsMax, mayRetry: ({ retryable }, attempt) => retryable && attempt < backupAttemptsMax };
}

/** Yields the group's entries in a cluster snapshot, the hidden ones last. The next page is read while the consumer takes this one. */
export async function* exportSnapshotGroup(
  snapshot: ClusterSnapshot,
  group: GroupId,
  { timeoutMs, signal }: Pick<ExportSettings, 'timeoutMs' | 'signal'>,
  hasHiddenKeys: boolean,
): AsyncGenerator<Part, void, undefined> {
  const pageFrom = ({ start: key, end }: KeyRange) => {
    const query: ScanQuery = {
      type: 'scan',
      key,
      end,
      reverse: false,
      detail: 'values',
      keysMax: PAGE_KEYS_MAX,
    };
    const page = toPromise(snapshot.page(group, query), signal, undefined, timeoutMs);
    // The consumer may never await this page, so its rejection must not be unhandled.
    page.catch(() => undefined);
    return page;
  };
  let keys = 0;
  let range: KeyRange | undefined = { start: NO_KEY, end: undefined };
  const later = hasHiddenKeys ? [SAVED_HIDDEN_KEYS] : [];
  for (let reading = pageFrom(range); ;) {
    const {
      entries,
      next,
      served: { revision },
    } = await reading;
    range = next === undefined ? later.shift() : { start: next, end: range.end };
    if (range !== undefined) reading = pageFrom(range);
    keys += entries.length;
    await timeSlice();
    yield { type: 'entries', entries: entries as readonly BackupEntry[], revision };
    if (range === undefined) return yield { type: 'group-end', revision, keys };
  }
}

/** Yields the group's entries in key order, from `member` or else from any member. Throws a retryable error if that member is lost. */
export async function* exportGroup(
  core: ClientCore,
  group: GroupId,
  { timeoutMs, signal, timings, clock }: ExportSettings,
  member?: NodeId,
): AsyncGenerator<Part, void, undefined> {
  const came: { readonly part: Part | KvorumError; readonly bytes: number }[] = [];
  let wake = (): void => undefined;
  const add = (part: Part | KvorumError, bytes = 0): void => {
    came.push({ part, bytes });
    wake();
  };
  let keys = 0;
  const stream = core.export(
    group,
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
          add(new KvorumError('unavailable', `group ${group}: no data received for ${timeoutMs} ms`)),
        );
        await new Promise<void>((resolve) => (wake = resolve));
        cancelTimer();
      }
      for (const { part, bytes } of came.splice(0)) {
        if (part instanceof KvorumError) throw part;
        await timeSlice();
        yield part;
        if (part.type === 'group-end') return;
        stream.grant(bytes);
      }
    }
  } finally {
    removeListener();
    stream.cancel();
  }
}
