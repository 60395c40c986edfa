/**
 * The scan of an export, which includes the hidden keys that belong to the user's data: the attachments of each value,
 * and with the empty prefix the named spaces.
 *
 * Invariants: the attachments of one value are those of one instant; no key is returned twice.
 */
import type { KeyRange } from '@kvorum/common';
import { equalBytes, groupOfKey, keysWith, mapKeyToBytes, PAGE_KEYS_MAX } from '@kvorum/common';
import { hiddenKinds, keyAfter, linkOf } from '@kvorum/common/internal';
import { keyRange } from '../options/arguments.ts';
import type { ClientContext } from '../context.ts';
import type { RangeOptions, ScanResult } from '../key-value.ts';
import { unlessForeign } from '../pages/unless-foreign.ts';
import type { Source } from './range-reads.ts';
import { scanResultOf, sourceOf } from './range-reads.ts';
import type { Scanned } from './scan.ts';
import { scanGroups } from './scan.ts';

/** `isVoid` marks a link that owns no attachments. */
export type WholeResult = ScanResult & { readonly isVoid?: true };

type Entries = AsyncGenerator<Scanned & Pick<WholeResult, 'isVoid'>, void, undefined>;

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
  const source = await sourceOf(context, options);
  const whole = { context, options, returnedIds: new Set<string>() };
  try {
    for (const each of ranges)
      for await (const entry of entriesOf(source, each))
        if (entry.value === undefined || linkOf(entry.value) === undefined) yield scanResultOf(entry);
        else
          for await (const linked of withAttachments(whole, source, entry))
            yield Object.assign(scanResultOf(linked), linked.isVoid && { isVoid: linked.isVoid });
  } finally {
    source.snapshot?.release();
  }
}

async function* entriesOf({ groups, ask, snapshot }: Source, range: KeyRange): Entries {
  for await (const entry of scanGroups(groups, ask, { range, reverse: false, limit: Infinity }, 'values')) {
    snapshot?.keepAlive();
    yield entry;
  }
}

async function* withAttachments(whole: WholeScan, source: Source, entry: Scanned): Entries {
  const { context, options, returnedIds } = whole;
  const id = entry.value && linkOf(entry.value);
  if (id === undefined) return yield entry;
  const range = keysWith(mapKeyToBytes(hiddenKinds.attachment + id));
  const group = groupOfKey(context.core.layout ?? (await context.ready(options)), range.start);
  const read = ({ start: key, end }: KeyRange, keysMax: number) =>
    source.ask(group, { type: 'scan', key, end, reverse: false, detail: 'values', keysMax });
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
  if (next !== undefined) yield* entriesOf({ ...source, groups: [group] }, { start: next, end: range.end });
  yield { ...owner, served };
}

/**
 * Reads the attachments from a cluster snapshot. It reads the key again too, because the key may have dropped its link.
 */
async function* inSnapshot(whole: WholeScan, key: Uint8Array): Entries {
  const pinned = await sourceOf(whole.context, { ...whole.options, snapshot: true });
  try {
    for await (const entry of entriesOf(pinned, { start: key, end: keyAfter(key) }))
      yield* withAttachments(whole, pinned, entry);
  } finally {
    pinned.snapshot?.release();
  }
}
