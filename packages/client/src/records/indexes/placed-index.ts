/**
 * Gives look-ups and writes a declared index in the copy that its function uses.
 *
 * State, per client and function: the read of the copy list that is in flight.
 */
import type { ClientContext } from '../../calls/context.ts';
import type { CallOptions, GetManyOptions } from '../../calls/key-value.ts';
import { buildInBackground } from './background-builds.ts';
import type { BucketIndexes } from './bucket-indexes.ts';
import { IndexMemory } from './index-memory.ts';
import { KeySource } from './key-source.ts';
import { knownPlacement, readPlacement } from './placements.ts';
import type { Shared } from './shared-work.ts';
import { shareForWrite, startShared } from './shared-work.ts';
import { spotCheck } from './spot-check.ts';
import type { Placement, StoredIndex } from './stored-index.ts';

/** After this time, a use of an index reads its copy list again, in the background. */
const FRESH_MS = 60_000;
/** After this time, the use waits for that read. */
const USABLE_MS = 10 * FRESH_MS;

const reads = new IndexMemory(
  (): Shared<Placement> => ({}),
  (index) => index.declaration,
);

export async function placeForLookUp<Output>(
  context: ClientContext,
  index: StoredIndex<Output>,
  { signal, timeoutMs, level, fallback }: GetManyOptions,
): Promise<StoredIndex<Output>> {
  const options = { signal, timeoutMs, level, fallback };
  const placement =
    usablePlacement(context, index) ?? (await KeySource.use(context, options, (source) => refresh(source, index)));
  const checking = spotCheck(context, index.at(placement), options);
  if (checking === undefined) return index.at(placement);
  await checking;
  return placeForLookUp(context, index, options);
}

export async function placeForWrite(
  context: ClientContext,
  indexes: BucketIndexes,
  options: CallOptions,
): Promise<BucketIndexes> {
  const read = (index: StoredIndex): Promise<Placement> =>
    shareForWrite({ context, options }, index, reads.of(context, index), (source) => refresh(source, index));
  const known = indexes.all.map((index) => usablePlacement(context, index));
  const placements = known.every((each) => each !== undefined)
    ? known
    : await Promise.all(indexes.all.map(async (index, at) => known[at] ?? read(index)));
  const { format, keys } = indexes;
  const all = indexes.all.map((index, at) => index.at(placements[at] as Placement));
  const checks = all.flatMap((index) => (index.isUnique ? (spotCheck(context, index, options) ?? []) : []));
  if (checks.length === 0) return { format, keys, all };
  await Promise.all(checks);
  return placeForWrite(context, indexes, options);
}

function usablePlacement(context: ClientContext, index: StoredIndex): Placement | undefined {
  const fresh = knownPlacement(context, index, FRESH_MS);
  if (fresh !== undefined) return fresh;
  const usable = knownPlacement(context, index, USABLE_MS);
  if (usable !== undefined)
    startShared(context, reads.of(context, index), (source) => refresh(source, index)).catch(() => undefined);
  return usable;
}

async function refresh(source: KeySource, index: StoredIndex): Promise<Placement> {
  const { placement, needsUpkeep } = await readPlacement(source, index);
  if (needsUpkeep) buildInBackground(source.context, index);
  return placement;
}
