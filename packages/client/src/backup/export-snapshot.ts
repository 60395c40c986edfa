/**
 * Streams all keys of a new cluster snapshot and then its marks, at the pace of the consumer. Large groups are read
 * side by side, one run of pages of each at a time, so that their disks and round trips overlap.
 *
 * Invariants: a group's pages come in key order, its hidden keys last; no read outlives the export.
 */
import type { GroupId, KeyRange, Layout, ScanQuery } from '@kvorum/common';
import { ANY_PAGE, NO_KEY, PAGE_KEYS_MAX } from '@kvorum/common';
import { pagesIn, runFor, SAVED_HIDDEN_KEYS } from '@kvorum/common/internal';
import type { MarksBlock } from '../core/backup-blocks.ts';
import type { ClientCore } from '../core/index.ts';
import { submitting } from '../core/procedures/requests.ts';
import type { ClusterSnapshot, SnapshotOptions } from '../core/procedures/snapshot.ts';
import { openSnapshot } from '../core/procedures/snapshot.ts';
import { COORDINATING_GROUP } from '../core/routing/streams.ts';
import type { Action } from '../core/steps/steps.ts';
import { run } from '../core/steps/steps.ts';
import { onAbort, toPromise } from '../calls/boundary/bridge.ts';
import { timeSlice } from '../calls/boundary/time-slices.ts';
import type { BackupEntry } from './backup-file.ts';
import type { ExportBlock, ExportSettings } from './export-group.ts';
import type { AskGroup } from './saved-marks.ts';
import { listMarkedIndexes, readMarks } from './saved-marks.ts';
import { Partition } from '../partitions/partition.ts';

const CONCURRENT_GROUPS_MAX = 4;
const VISIBLE_KEYS: KeyRange = { start: NO_KEY, end: undefined };

export async function* exportSnapshot(
  core: ClientCore,
  { clock, signal, timeoutMs, timings }: ExportSettings,
  backup: NonNullable<SnapshotOptions['backup']>,
): AsyncGenerator<ExportBlock | MarksBlock, void, undefined> {
  // This read only finds the preferred coordinator. If it fails, opening the snapshot gives the better reason.
  const { address } = Partition.of(core.layout as Layout, COORDINATING_GROUP);
  const findLeader = submitting(core, ANY_PAGE, { address, hasOwnTimeout: true });
  await toPromise(findLeader, signal, undefined, Math.min(timeoutMs, timings.attemptTimeoutMs)).catch(() => undefined);
  const steps = openSnapshot(core, { isResumable: true, waitsBehindOwnPages: true, backup });
  const opening: Action<ClusterSnapshot> = (ms, done) => run(steps, () => clock.monotonicMs(), ms, done);
  const snapshot = await toPromise(opening, signal, undefined, timeoutMs);
  const reads = new AbortController();
  const removeListener = onAbort(signal, () => {
    reads.abort(signal?.reason);
    // A consumer that has gone never resumes this generator.
    snapshot.release();
  });
  const ask: AskGroup = (group, query) =>
    toPromise(snapshot.ask(group, query, query.type), reads.signal, undefined, timeoutMs);
  try {
    const marked = listMarkedIndexes(snapshot.layout, ask);
    // It is awaited below, unless the keys fail first.
    marked.catch(() => undefined);
    yield* readGroups(snapshot, timeoutMs, reads.signal);
    yield* readMarks(await marked, ask);
  } finally {
    removeListener();
    reads.abort();
    snapshot.release();
  }
}

async function* readGroups(
  snapshot: ClusterSnapshot,
  timeoutMs: number,
  signal: AbortSignal,
): AsyncGenerator<ExportBlock, void, undefined> {
  const read = (group: GroupId, { start: key, end }: KeyRange) => {
    const query: ScanQuery = { ...ANY_PAGE, key, end, detail: 'values', keysMax: PAGE_KEYS_MAX, run: runFor() };
    const page = toPromise(snapshot.page(group, query), signal, undefined, timeoutMs);
    // The consumer may never await this page, so its rejection must not be unhandled.
    page.catch(() => undefined);
    return { group, end, page };
  };
  const unread = [...snapshot.groups];
  const reading: ReturnType<typeof read>[] = [];
  const beginGroup = (): void => {
    const group = unread.shift();
    if (group !== undefined) reading.push(read(group, VISIBLE_KEYS));
  };
  beginGroup();
  for (let oldest = reading.shift(); oldest !== undefined; oldest = reading.shift()) {
    const { group, end } = oldest;
    const pages = pagesIn(await oldest.page);
    const next = pages.at(-1)?.next;
    if (next !== undefined) {
      reading.push(read(group, { start: next, end }));
      if (reading.length < CONCURRENT_GROUPS_MAX) beginGroup();
    } else if (end === VISIBLE_KEYS.end) reading.push(read(group, SAVED_HIDDEN_KEYS));
    else beginGroup();
    for (const { entries, served } of pages) {
      await timeSlice();
      // A slow consumer may take longer over a run than a cluster snapshot may stay idle.
      snapshot.keepAlive();
      yield { type: 'entries', entries: entries as readonly BackupEntry[], revision: served.revision };
    }
  }
}
