/**
 * The markers that say which indexes are built. An index is built once every record that lacked its entry has got one:
 * because the bucket was empty, or because `reindex` has finished. Stateless.
 */
import type { Version, Versioned } from '@kvorum/common';
import { encodeUtf8, KvorumError } from '@kvorum/common';
import { casResult, textDecoder } from '../../calls/boundary/results.ts';
import { keyBytes } from '../../calls/options/arguments.ts';
import { KeySource } from './key-source.ts';
import type { StoredIndex } from './stored-index.ts';

type State = 'building' | 'built';

export function saysBuilt(marker: { readonly value: Uint8Array | undefined } | undefined): boolean {
  return marker?.value !== undefined && textDecoder.decode(marker.value) === 'built';
}

/** Writes the marker if it still has this version. Returns the marker as it is afterwards. */
export async function setMarker(
  { context, options }: KeySource,
  index: StoredIndex,
  expectedVersion: Version,
  state: State,
): Promise<Versioned | undefined> {
  const [key, next] = [keyBytes(index.marker), encodeUtf8(state)];
  const result = await context.call(() => ({ type: 'cas-version', key, expectedVersion, next }), options, casResult);
  const value = result.applied ? next : result.value;
  return value && { value, version: result.version };
}

/** Marks the index as built if its bucket is empty. Returns whether the index is built. */
export async function buildIfEmpty(source: KeySource, index: StoredIndex): Promise<boolean> {
  const isEmpty = await hasNoRecords(source, index);
  const marker = await source.get(index.marker);
  if (!isEmpty || saysBuilt(marker)) return saysBuilt(marker);
  return saysBuilt(await setMarker(source, index, marker?.version ?? 0, 'built'));
}

/** Rejects unless the index covers all records. It writes nothing, so a reader needs no right to write. */
export async function requireBuilt(source: KeySource, index: StoredIndex): Promise<void> {
  if (saysBuilt(await source.get(index.marker)) || (await hasNoRecords(source, index))) return;
  // The first writer sets the marker before its record, but may have done both since the first read.
  const { signal, timeoutMs, snapshot } = source.options;
  const leaders = snapshot === true ? source : await KeySource.open(source.context, { signal, timeoutMs });
  if (saysBuilt(await leaders.get(index.marker))) return;
  const remedy = "call the bucket's reindex(), and wait until it has finished";
  throw new KvorumError('index-not-built', `${index.title} does not cover the existing records yet; ${remedy}`);
}

async function hasNoRecords(source: KeySource, { format }: StoredIndex): Promise<boolean> {
  const first = await source.records(format, 'keys', 1).next();
  return first.done === true;
}
