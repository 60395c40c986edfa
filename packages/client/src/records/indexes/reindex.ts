/** Implements `bucket.reindex()`. Stateless. */
import { KvorumError } from '@kvorum/common';
import { retryAsync } from '../../calls/boundary/bridge.ts';
import type { ClientContext } from '../../calls/context.ts';
import { layoutWithLog } from '../../calls/current-layout.ts';
import { badArgument, checkOptions } from '../../calls/options/arguments.ts';
import { AGAIN } from '../../core/steps/retry.ts';
import type { BucketIndexes } from './bucket-indexes.ts';
import { dropUndeclared } from './drop-index.ts';
import { knowledgeOf } from './function-knowledge.ts';
import type { IndexBuild } from './index-build.ts';
import { DUPLICATES_MAX } from './index-build.ts';
import type { ReindexOptions, ReindexResult } from './indexes.ts';
import { KeySource } from './key-source.ts';
import { beginOwnBuild, runOwnBuilds } from './own-build.ts';
import { describeNoRoom } from './registration.ts';
import { totalsOf } from './run-builds.ts';
import type { StoredIndex } from './stored-index.ts';
import { UniqueViolationError } from './unique-violation-error.ts';

const PAUSES = { pauseMsMin: 50, pauseMsMax: 1000 };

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
  const begun = await beginAll(source, all);
  const builds = begun.filter((build) => build !== 'no-room');
  const records = await runOwnBuilds(source, builds, { onProgress, onInvalid: (error) => format.skip(error) });
  for (const { index } of builds) knowledgeOf(source.context, index).isInDoubt = false;
  const [first, ...others] = builds.flatMap(({ duplicates }) => duplicates).slice(0, DUPLICATES_MAX);
  if (first !== undefined) {
    const remedy = "change or delete each record in this error's duplicates, and call reindex() again";
    throw new UniqueViolationError(format.name, [first, ...others], remedy);
  }
  // A drop makes room, so it must work in a full table.
  const dropped = await dropUndeclared(source, indexes, drop);
  const unregistered = all.find((_, at) => begun[at] === 'no-room');
  if (unregistered !== undefined)
    throw new KvorumError('too-large', describeNoRoom(unregistered), { reason: 'table-full' });
  return { records, ...totalsOf(builds), dropped };
}

/** Waits while another client builds a copy that may suit a function. */
function beginAll(source: KeySource, indexes: readonly StoredIndex[]): Promise<(IndexBuild | 'no-room')[]> {
  const begin = (index: StoredIndex) => {
    const attempt = async () => {
      const build = await beginOwnBuild(source, index, 'always');
      return build === 'wait' ? AGAIN : build;
    };
    return retryAsync<IndexBuild | 'no-room'>(PAUSES, attempt, source.options.signal);
  };
  return Promise.all(indexes.map(begin));
}
