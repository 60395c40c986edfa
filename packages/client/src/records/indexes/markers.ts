/**
 * The markers that say which indexes are built. An index is built once every record that lacked its entry has got one:
 * because the bucket was empty, or because `reindex` has finished. Stateless.
 */
import type { TransactionCheck, Version, Versioned } from '@kvorum/common';
import { encodeUtf8, KvorumError } from '@kvorum/common';
import { casResult, textDecoder } from '../../calls/boundary/results.ts';
import { keyBytes } from '../../calls/options/arguments.ts';
import type { Guard } from './commit-plans.ts';
import { KeySource } from './key-source.ts';
import type { StoredIndex } from './stored-index.ts';

type State = 'building' | 'built';

const BUILT = encodeUtf8('built' satisfies State);

export function saysBuilt(marker: { readonly value: Uint8Array | undefined } | undefined): boolean {
  return marker?.value !== undefined && textDecoder.decode(marker.value) === 'built';
}

export function isBuiltCheck(marker: Uint8Array): TransactionCheck {
  return { type: 'value', key: marker, value: BUILT };
}

/** Writes the marker if it still has this version. Returns the marker as it is afterwards. */
export async function setMarker(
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

export function droppedMeanwhile({ title }: StoredIndex): KvorumError {
  const cause = `${title} was dropped meanwhile, by the option drop of another reindex()`;
  return new KvorumError('conflict', `${cause}; call reindex() again if the index is still needed`);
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

export async function hasNoRecords(source: KeySource, { format }: StoredIndex): Promise<boolean> {
  const first = await source.records(format, 'keys', 1).next();
  return first.done === true;
}
