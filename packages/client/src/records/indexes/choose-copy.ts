/**
 * Lists a function in a copy of its index. It takes the first of these that applies:
 *
 * 1. The copy that lists it, unless that copy has been verified under another registration since.
 * 2. A verified copy whose entries agree with the function, and that lists no function known to differ.
 * 3. An unverified copy that lists no function known to differ. If another client is building it, the function waits.
 * 4. A new copy. If the list is full, it replaces the copy that was used least recently.
 *
 * Stateless. Invariant: only a copy's listed functions write its entries, apart from the claims of entry-claims.ts.
 */
import type { Version } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import { readStored } from './commit-plans.ts';
import { EntryComparison } from './compare-entries.ts';
import type { Copy, CopyList } from './copy-list.ts';
import { COPIES_MAX } from './copy-list.ts';
import { dropListed, storedCopyIds } from './drop-index.ts';
import { knowledgeOf } from './function-knowledge.ts';
import { IndexBuild } from './index-build.ts';
import { copyMarker, drawCopyId } from './index-keys.ts';
import type { KeySource } from './key-source.ts';
import { knownPlacement, readOwnList, remember } from './placements.ts';
import { isVerified, readRegistration, sinceAtHome, unregister } from './registration.ts';
import { runBuilds } from './run-builds.ts';
import type { StoredIndex } from './stored-index.ts';

/** A build reports this often. After three missed reports, another function may take its copy. */
export const BUILD_REPORT_MS = 3000;
const BUILD_SILENCE_MS = 3 * BUILD_REPORT_MS + 1000;

/**
 * A comparison reads the whole bucket, so a write waits for none. `always` also compares the function's own copy, if it
 * is shared or in doubt. `if-needed` compares a shared copy once a day.
 */
export type Comparing = 'never' | 'if-needed' | 'always';

type Choice = Pick<Copy, 'id' | 'since'> & { readonly isVerified: boolean };

/** Returns the index in the chosen copy. `wait` stands for another client's build, or for work that a write avoids. */
export async function chooseCopy(
  source: KeySource,
  index: StoredIndex,
  comparing: Comparing,
): Promise<StoredIndex | 'wait'> {
  const { context } = source;
  for (;;) {
    let list = await readOwnList(source, index);
    // A copy enters the list before its marker is written, so a list that misses it is outdated, and cannot be stored.
    if (list.needsReport) list = list.including(await storedCopyIds(source, index.firstMarker));
    const { own } = list;
    const isShared = own !== undefined && (own.functions.length > 1 || own.isInherited === true);
    const since = own && (await verifiedSince(source, index, own));
    const known = knowledgeOf(context, index);
    const isDue =
      comparing === 'always' ? isShared || known.isInDoubt : comparing === 'if-needed' && isShared && list.needsReport;
    if (isDue && own !== undefined && since !== undefined && !(await agrees(source, index, own, since))) {
      if (isShared) await list.changing(own.id, { functions: [], isMixed: true }).store();
      else await startOver(source, index, list, own);
      continue;
    }
    const choice =
      own !== undefined && (since === undefined || since === own.since)
        ? { ...own, isVerified: since !== undefined }
        : await chooseAnew(source, index, list, comparing);
    if (choice === 'full') {
      await dropListed(source, index, [list.leastUsed as Copy]);
      continue;
    }
    if (choice === 'wait') {
      // A waiting writer must claim its values in the copies that others have added meanwhile.
      if (knownPlacement(context, index, Infinity) === undefined) remember(context, index, list);
      return choice;
    }
    const isListed = choice.id === own?.id && choice.since === own.since && choice.isVerified && !list.needsReport;
    const next = isListed ? list : list.listing(choice.id, choice.since);
    if (!isListed && !(await next.store())) continue;
    known.comparisons.clear();
    if (choice.id !== own?.id) {
      known.spotCheckAtMs = Infinity;
      known.repairs = undefined;
    }
    remember(context, index, next);
    const marker = copyMarker(index.firstMarker, choice.id);
    return index.at({ marker, isOwn: true, since: choice.since, otherMarkers: [] });
  }
}

/** Reports that the function builds its copy under this registration. Returns false if it has lost the copy. */
export async function reportBuild(source: KeySource, index: StoredIndex, since: Version): Promise<boolean> {
  for (;;) {
    const list = await readOwnList(source, index);
    const { own } = list;
    if (own === undefined || copyMarker(index.firstMarker, own.id) !== index.marker) return false;
    const next = list.listing(own.id, since);
    if (!(await next.store())) continue;
    remember(source.context, index, next);
    return true;
  }
}

/** Has a copy built again, because its entries are not those of its only function. No client trusts it meanwhile. */
async function startOver(source: KeySource, index: StoredIndex, list: CopyList, own: Copy): Promise<void> {
  const known = knowledgeOf(source.context, index);
  const repairs = (own.repairs ?? 0) + 1;
  const earlier = known.repairs;
  // A concurrent read of the new list must not take the repair for another client's.
  known.repairs = repairs;
  let isStored = false;
  try {
    isStored = await list.changing(own.id, { repairs, since: undefined }).store();
  } finally {
    if (!isStored) known.repairs = earlier;
  }
  if (!isStored) return;
  await unregister(source, copyMarker(index.firstMarker, own.id));
  known.isInDoubt = false;
  known.comparisons.clear();
}

async function chooseAnew(
  source: KeySource,
  index: StoredIndex,
  list: CopyList,
  comparing: Comparing,
): Promise<Choice | 'wait' | 'full'> {
  let idle: Copy | undefined;
  let mustWait = false;
  for (const copy of list.copies.toReversed()) {
    // An import may have replaced the list that named a further copy's function, whose clients still write it.
    const isOwnerUnknown = copy.id !== '' && copy.functions.length === 0;
    if (copy.isMixed || isOwnerUnknown || !index.mayEqual(copy.functions)) continue;
    const since = await verifiedSince(source, index, copy);
    if (since === undefined) {
      if (copy.functions.length > 0 && Math.abs(list.ageMs(copy)) < BUILD_SILENCE_MS) mustWait = true;
      else idle ??= copy;
    } else if (comparing === 'never') mustWait = true;
    else if (await agrees(source, index, copy, since)) return { id: copy.id, since, isVerified: true };
  }
  if (mustWait) return 'wait';
  if (idle === undefined && list.copies.length >= COPIES_MAX) return comparing === 'never' ? 'wait' : 'full';
  const id = idle?.id ?? (list.copies.length === 0 ? '' : drawCopyId(source.context.random));
  return { id, isVerified: false };
}

/** The `since` of a copy's registration in the marker's partition, if every partition has verified the copy. */
async function verifiedSince(source: KeySource, index: StoredIndex, { id }: Copy): Promise<Version | undefined> {
  const marker = copyMarker(index.firstMarker, id);
  const registration = await readRegistration(source, { marker });
  return registration !== undefined && isVerified(registration) ? sinceAtHome(source, marker, registration) : undefined;
}

async function agrees(source: KeySource, index: StoredIndex, copy: Copy, since: Version): Promise<boolean> {
  const known = knowledgeOf(source.context, index);
  const earlier = known.comparisons.get(copy.id);
  if (earlier?.since === since) return earlier.agrees;
  const placed = index.at({ marker: copyMarker(index.firstMarker, copy.id), isOwn: true, since, otherMarkers: [] });
  const comparison = new EntryComparison(source, placed, copy.isInherited === true);
  const isEqual = (await comparison.agrees()) && (!comparison.hasAbsentParts || (await addAbsentParts(source, placed)));
  known.comparisons.set(copy.id, { since, agrees: isEqual });
  if (isEqual) known.isInDoubt = false;
  else known.placement = undefined;
  return isEqual;
}

/** Adds the entries that release 0.8 leaves out. Returns false if the client may not write them. */
async function addAbsentParts(source: KeySource, index: StoredIndex): Promise<boolean> {
  try {
    const build = await IndexBuild.begin(source, index, await readStored(source, index.marker));
    if (build !== undefined) await runBuilds(source, [build]);
    return build !== undefined;
  } catch (error) {
    if (error instanceof KvorumError && error.code === 'forbidden') return false;
    throw error;
  }
}
