/**
 * Tells a call which copy of an index its function uses. Its state is in function-knowledge.ts.
 *
 * A placement may be outdated, so look-ups and writes compare its `since` with what the servers report.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Version } from '@kvorum/common';
import type { ClientContext } from '../../calls/context.ts';
import { readStored } from './commit-plans.ts';
import { EntryComparison } from './compare-entries.ts';
import type { Copy } from './copy-list.ts';
import { CopyList } from './copy-list.ts';
import { knowledgeOf } from './function-knowledge.ts';
import { copyMarker, drawCopyId } from './index-keys.ts';
import type { KeySource } from './key-source.ts';
import { hasMoreRecordsThan } from './markers.ts';
import { readHomeState } from './registration.ts';
import type { Placement, StoredIndex } from './stored-index.ts';

/** The size up to which look-ups scan a bucket rather than trust the unchecked index of release 0.8. */
const SCANNED_RECORDS_MAX = 1000;

/** Undefined unless the function had a copy when the client last read the list, and that is recent enough. */
export function knownPlacement(context: ClientContext, index: StoredIndex, ageMsMax: number): Placement | undefined {
  const { placement, readAtMs } = knowledgeOf(context, index);
  return placement?.isOwn === true && context.clock.monotonicMs() - readAtMs < ageMsMax ? placement : undefined;
}

/** Whether the client has learned since that a write must cover or claim other copies. */
export function hasMoved(context: ClientContext, index: StoredIndex): boolean {
  const before = index.placement;
  const { marker, isOwn, otherMarkers } = knowledgeOf(context, index).placement ?? before;
  return isOwn !== before.isOwn || marker !== before.marker || otherMarkers.length > before.otherMarkers.length;
}

/** Reads the list. `needsUpkeep` says that a background build should list the function, or drop unused copies. */
export async function readPlacement(
  source: KeySource,
  index: StoredIndex,
): Promise<{ readonly placement: Placement; readonly needsUpkeep: boolean }> {
  const { context } = source;
  const startMs = context.clock.monotonicMs();
  const stored = await readOwnList(source, index);
  const isUpgraded = stored.copies.length === 0 && (await readStored(source, index.firstMarker)) !== undefined;
  const list = isUpgraded ? stored.including(['']) : stored;
  const trusted = isUpgraded ? await inheritedCopy(source, index) : undefined;
  const known = knowledgeOf(context, index);
  // A slow read must not replace what the client has learned meanwhile.
  if (known.placement === undefined || known.readAtMs <= startMs) {
    remember(context, index, list, trusted);
    known.readAtMs = startMs;
  }
  const placement = known.placement as Placement;
  return { placement, needsUpkeep: list.copies.length > 0 && (list.needsReport || list.unused.length > 0) };
}

/**
 * If another client has rebuilt the function's copy because it computes other values, this client may be the old
 * version of a deployment. It then goes on under an alias, like a new text, and so does not undo the repair.
 */
export async function readOwnList(source: KeySource, index: StoredIndex): Promise<CopyList> {
  const list = await CopyList.read(source, index);
  const known = knowledgeOf(source.context, index);
  if ((list.own?.repairs ?? 0) > (known.repairs ?? Infinity)) {
    known.alias = `${index.identity}~${drawCopyId(source.context.random)}`;
    known.repairs = undefined;
    known.isInDoubt = false;
    known.comparisons.clear();
  }
  return list;
}

/** Whether the function is listed in its copy for this registration. Another client may have listed it meanwhile. */
export async function isListedFor(source: KeySource, index: StoredIndex, since: Version | undefined): Promise<boolean> {
  if (since === index.placement.since) return index.placement.isOwn;
  const { placement } = await readPlacement(source, index);
  return placement.isOwn && placement.marker === index.marker && placement.since === since;
}

/** Derives the placement from a list that was just read or stored. */
export function remember(
  context: ClientContext,
  index: StoredIndex,
  list: CopyList,
  trusted?: Pick<Copy, 'id' | 'since'>,
): void {
  const known = knowledgeOf(context, index);
  const agreeing = list.copies.find(({ id }) => known.comparisons.get(id)?.agrees === true);
  const compared = agreeing && { id: agreeing.id, since: known.comparisons.get(agreeing.id)?.since };
  const own = known.isInDoubt ? undefined : (compared ?? list.own ?? trusted);
  const similar = list.copies.findLast(({ functions }) => index.mayEqual(functions));
  const id = (own ?? similar ?? list.copies.at(-1))?.id ?? '';
  const others = list.copies.filter((copy) => copy.id !== own?.id);
  known.readAtMs = context.clock.monotonicMs();
  if (list.own !== undefined) known.repairs ??= list.own.repairs ?? 0;
  const placement = {
    marker: copyMarker(index.firstMarker, id),
    isOwn: own !== undefined,
    since: own?.since,
    otherMarkers: others.map((copy) => copyMarker(index.firstMarker, copy.id)),
  };
  // Calls share their work on a record only if they have the same placement object.
  if (!isDeepStrictEqual(placement, known.placement)) known.placement = placement;
}

/** A large index of release 0.8 answers if its first records agree, so that the upgrade makes no look-up time out. */
async function inheritedCopy(source: KeySource, index: StoredIndex): Promise<Pick<Copy, 'id' | 'since'> | undefined> {
  if (knowledgeOf(source.context, index).comparisons.has('')) return undefined;
  if (!(await hasMoreRecordsThan(SCANNED_RECORDS_MAX, source, index))) return undefined;
  const state = await readHomeState(source, index.firstMarker);
  if (state?.isVerified !== true) return undefined;
  const first = index.at({ marker: index.firstMarker, isOwn: false, since: undefined, otherMarkers: [] });
  return (await new EntryComparison(source, first, true).agreesAtStart()) ? { id: '', since: state.since } : undefined;
}
