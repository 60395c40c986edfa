/** Implements `bucket.reindex()`. Stateless. */
import { KvorumError } from '@kvorum/common';
import type { ClientContext } from '../../calls/context.ts';
import { layoutWithLog } from '../../calls/current-layout.ts';
import { badArgument, checkOptions } from '../../calls/options/arguments.ts';
import type { BucketIndexes } from './bucket-indexes.ts';
import { dropUndeclared } from './drop-index.ts';
import { DUPLICATES_MAX, IndexBuild } from './index-build.ts';
import type { ReindexOptions, ReindexResult } from './indexes.ts';
import { KeySource } from './key-source.ts';
import { writeMarker } from './markers.ts';
import { describeNoRoom } from './registration.ts';
import { runBuilds, totalsOf } from './run-builds.ts';
import { UniqueViolationError } from './unique-violation-error.ts';

export async function reindex(
  context: ClientContext,
  indexes: BucketIndexes,
  options: ReindexOptions,
): Promise<ReindexResult> {
  const { drop = [], onProgress, signal, timeoutMs, onServed } = checkOptions(options);
  if (!Array.isArray(drop) || !Array.from(drop).every((name) => typeof name === 'string'))
    throw badArgument('drop must be an array of the names of indexes', drop);
  if (onProgress !== undefined && typeof onProgress !== 'function')
    throw badArgument('onProgress must be a function', onProgress);
  const call = { signal, timeoutMs, onServed };
  await layoutWithLog(context, 'indexes', call);
  return KeySource.use(context, call, (source) => buildAndDrop(source, indexes, drop, onProgress));
}

async function buildAndDrop(
  source: KeySource,
  indexes: BucketIndexes,
  drop: readonly string[],
  onProgress: ReindexOptions['onProgress'],
): Promise<ReindexResult> {
  const { all, format } = indexes;
  const begun = await Promise.all(
    all.map(async (index) => IndexBuild.begin(source, index, await writeMarker(source, index))),
  );
  const builds = begun.filter((build) => build !== undefined);
  const records = await runBuilds(source, builds, { onProgress, onInvalid: (error) => format.skip(error) });
  const [first, ...others] = builds.flatMap(({ duplicates }) => duplicates).slice(0, DUPLICATES_MAX);
  if (first !== undefined) {
    const remedy = "change or delete each record in this error's duplicates, and call reindex() again";
    throw new UniqueViolationError(format.name, [first, ...others], remedy);
  }
  // A drop makes room, so it must work in a full table.
  const dropped = await dropUndeclared(source, indexes, drop);
  const unregistered = all.find((_, at) => begun[at] === undefined);
  if (unregistered !== undefined)
    throw new KvorumError('too-large', describeNoRoom(unregistered), { reason: 'table-full' });
  return { records, ...totalsOf(builds), dropped };
}
