/**
 * The scan of an export, which includes the hidden keys that belong to the user's data: the attachments of each value,
 * and with the empty prefix the named spaces.
 *
 * Invariants: the attachments of one value are those of one instant; no key is returned twice; a cluster snapshot
 * does not expire as idle while the consumer is blocked, as an export is by a slow reader.
 */
import type { CancelTimer, KeyRange } from '@kvorum/common';
import { equalBytes, keysWith, mapKeyToBytes, PAGE_KEYS_MAX } from '@kvorum/common';
import { hiddenKinds, keyAfter, linkOf } from '@kvorum/common/internal';
import { keyRange } from '../calls/options/arguments.ts';
import type { ClientContext } from '../calls/context.ts';
import type { RangeOptions, ScanResult } from '../calls/key-value.ts';
import { unlessForeign } from '../keys/reads/unless-foreign.ts';
import type { Source } from '../keys/reads/range-reads.ts';
import { scanResultOf, sourceOf } from '../keys/reads/range-reads.ts';
import type { Scanned } from '../keys/reads/scan.ts';
import { scanGroups } from '../keys/reads/scan.ts';
import { withStoredText } from '../calls/boundary/results.ts';
import { Partition } from '../partitions/partition.ts';
import { inPartition } from '../partitions/walk.ts';

/** `isVoid` marks a link that owns no attachments. */
export type WholeResult = ScanResult & { readonly isVoid?: true };

type Entries = AsyncGenerator<Scanned & Pick<WholeResult, 'isVoid'>, void, undefined>;

/** Well below the time after which a node drops an idle cluster snapshot. */
const KEEP_ALIVE_MS = 1000;

interface WholeScan {
  readonly context: ClientContext;
  readonly options: RangeOptions;
  /**
   * The attachment ids that were already returned. Without a cluster snapshot, a scan can meet a renamed value twice.
   */
  readonly returnedIds: Set<string>;
}

export async function* scanWhole(
  context: ClientContext,
  options: RangeOptions,
): AsyncGenerator<WholeResult, void, undefined> {
  const range = keyRange(options);
  const ranges = range.start.length === 0 ? [range, keysWith(mapKeyToBytes(hiddenKinds.named))] : [range];
  const source = await lastingSourceOf(context, options);
  const whole = { context, options, returnedIds: new Set<string>() };
  try {
    for (const each of ranges)
      for await (const entry of entriesOf(source, each))
        if (entry.value === undefined || linkOf(entry.value) === undefined) yield scanResultOf(entry, withStoredText);
        else
          for await (const linked of withAttachments(whole, source, entry))
            yield Object.assign(scanResultOf(linked, withStoredText), linked.isVoid && { isVoid: linked.isVoid });
  } finally {
    source.snapshot?.release();
  }
}

/** Like `sourceOf`, but it keeps a cluster snapshot alive until the snapshot is released. */
async function lastingSourceOf(context: ClientContext, options: RangeOptions): Promise<Source> {
  const source = await sourceOf(context, options);
  const { snapshot } = source;
  if (snapshot === undefined) return source;
  let cancelTimer: CancelTimer | undefined;
  const keepAlive = (): void => {
    // A consumer that has gone never resumes the scan, and so never releases the snapshot.
    if (context.isClosing || options.signal?.aborted === true) return;
    snapshot.keepAlive();
    cancelTimer = context.clock.setTimer(KEEP_ALIVE_MS, keepAlive);
  };
  const release = (): void => {
    cancelTimer?.();
    snapshot.release();
  };
  keepAlive();
  return { ...source, snapshot: { ...snapshot, release } };
}

function entriesOf({ partitions, ask }: Source, range: KeyRange): Entries {
  return scanGroups(partitions, ask, { range, reverse: false, limit: Infinity }, 'values');
}

async function* withAttachments(whole: WholeScan, source: Source, entry: Scanned): Entries {
  const { context, options, returnedIds } = whole;
  const id = entry.value && linkOf(entry.value);
  if (id === undefined) return yield entry;
  const range = keysWith(mapKeyToBytes(hiddenKinds.attachment + id));
  const pinned = source.snapshot && Partition.ofKey(source.layout, range.start);
  const read = ({ start: key, end }: KeyRange, keysMax: number) => {
    const ask = (partition: Partition) =>
      source.ask(partition, { type: 'scan', key, end, reverse: false, detail: 'values', keysMax });
    return pinned ? ask(pinned) : inPartition(context, range.start, options, ask);
  };
  const first = await unlessForeign(read(range, source.snapshot === undefined ? PAGE_KEYS_MAX : 1));
  const records = first && (await unlessForeign(read(keysWith(mapKeyToBytes(hiddenKinds.owner + id)), 1)));
  if (first === undefined || records === undefined)
    return source.snapshot === undefined ? yield* inSnapshot(whole, entry.key) : yield { ...entry, isVoid: true };
  const { entries, next, served } = first;
  const [owner] = records.entries;
  // Freeing begins with the first attachment, so its presence shows that none is missing. A copy of a link does not own
  // the attachments.
  const isWhole = entries[0]?.key.length === range.start.length;
  const isOwner = isWhole && owner?.value !== undefined && equalBytes(owner.value, entry.key);
  // A single page is consistent by itself. Anything more needs a cluster snapshot.
  if (source.snapshot === undefined && (!isOwner || next !== undefined)) return yield* inSnapshot(whole, entry.key);
  // An interrupted import of 0.4 leaves pages without an owner record, whose link is not void.
  if (isWhole && owner === undefined) return yield entry;
  if (!isOwner) return yield { ...entry, isVoid: true };
  if (returnedIds.has(id)) return;
  returnedIds.add(id);
  yield entry;
  for (const each of entries) yield { ...each, served };
  if (pinned && next) yield* entriesOf({ ...source, partitions: [pinned] }, { start: next, end: range.end });
  yield { ...owner, served };
}

/**
 * Reads the attachments from a cluster snapshot. It reads the key again too, because the key may have dropped its link.
 */
async function* inSnapshot(whole: WholeScan, key: Uint8Array): Entries {
  const pinned = await lastingSourceOf(whole.context, { ...whole.options, snapshot: true });
  try {
    for await (const entry of entriesOf(pinned, { start: key, end: keyAfter(key) }))
      yield* withAttachments(whole, pinned, entry);
  } finally {
    pinned.snapshot?.release();
  }
}
