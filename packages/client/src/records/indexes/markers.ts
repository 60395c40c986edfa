/**
 * The markers of indexes. A marker exists from the start of the first build until the index is dropped. Its value
 * changes from `building` to `built` once every record has got its entries. Look-ups of release 0.8 depend on that
 * value; those of this release ask the registration instead. Stateless.
 */
import type { Version, Versioned } from '@kvorum/common';
import { encodeUtf8, KvorumError } from '@kvorum/common';
import { casResult, textDecoder } from '../../calls/boundary/results.ts';
import { keyBytes } from '../../calls/options/arguments.ts';
import type { Guard } from './commit-plans.ts';
import { readStored } from './commit-plans.ts';
import type { KeySource } from './key-source.ts';
import type { StoredIndex } from './stored-index.ts';

type State = 'building' | 'built';

export function saysBuilt(marker: { readonly value: Uint8Array | undefined } | undefined): boolean {
  return marker?.value !== undefined && textDecoder.decode(marker.value) === 'built';
}

/** Creates the marker, unless it exists. Returns the marker as it is afterwards. */
export async function writeMarker(source: KeySource, index: StoredIndex): Promise<Versioned | undefined> {
  return (await readStored(source, index.marker)) ?? setMarker(source, index, 0, 'building');
}

/** `begun` is the marker at the start of the build. Rejects with `conflict` if the index has been dropped since. */
export async function markAsBuilt(source: KeySource, index: StoredIndex, begun: Versioned | undefined): Promise<void> {
  const isBuilding = begun !== undefined && !saysBuilt(begun);
  const marker = await (isBuilding
    ? setMarker(source, index, begun.version, 'built')
    : readStored(source, index.marker));
  if (!saysBuilt(marker)) throw droppedMeanwhile(index);
}

/** Writes the marker if it still has this version. Returns the marker as it is afterwards. */
async function setMarker(
  { context, options }: KeySource,
  index: StoredIndex,
  expectedVersion: Version,
  state: State,
): Promise<Versioned | undefined> {
  const [key, next] = [keyBytes(index.marker), encodeUtf8(state)];
  const { reply, group } = await context.submit({ type: 'cas-version', key, expectedVersion, next }, options);
  const result = casResult(reply, context.servedBy(reply, group, options));
  const value = result.applied ? next : result.value;
  return value && { value, version: result.version };
}

/** Keeps a repair from writing entries for an index that has been dropped. */
export function markerExists(index: StoredIndex): Guard {
  return { check: { type: 'exists', key: keyBytes(index.marker) }, error: () => droppedMeanwhile(index) };
}

function droppedMeanwhile({ title }: StoredIndex): KvorumError {
  const cause = `${title} was dropped meanwhile, by the option drop of another reindex()`;
  return new KvorumError('conflict', `${cause}; call reindex() again if the index is still needed`);
}

export async function hasMoreRecordsThan(count: number, source: KeySource, { format }: StoredIndex): Promise<boolean> {
  const records = source.records(format, 'keys', count + 1);
  for (let seen = 0; seen <= count; seen += 1) if ((await records.next()).done === true) return false;
  return true;
}
