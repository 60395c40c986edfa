/**
 * Starts the build of an index for a writer. The first writer of a bucket waits for the build, which is short. Look-ups
 * of release 0.8 need that, because they fail once a bucket has a record and its marker does not say `built`.
 *
 * State: the check for an empty bucket that is in flight, which the writers of a client share.
 */
import { KvorumError } from '@kvorum/common';
import { buildInBackground } from './background-builds.ts';
import { chooseCopy } from './choose-copy.ts';
import { IndexMemory } from './index-memory.ts';
import type { KeySource } from './key-source.ts';
import { hasMoreRecordsThan, markAsBuilt, saysBuilt, writeMarker } from './markers.ts';
import { beginOwnBuild, runOwnBuilds } from './own-build.ts';
import { readPlacement } from './placements.ts';
import type { Shared } from './shared-work.ts';
import { shareForWrite } from './shared-work.ts';
import type { StoredIndex } from './stored-index.ts';

const checks = new IndexMemory(
  (): Shared<boolean> => ({}),
  (index) => index.declaration,
);

/** It also reads the copy list again, and lists the function unless that needs a comparison. */
export async function buildForWrite(source: KeySource, index: StoredIndex): Promise<void> {
  const { context } = source;
  const build = (own: KeySource) => buildIfFirst(own, index).catch(falseIfDropped);
  const isBuilt = await shareForWrite(source, index, checks.of(context, index), build);
  if (!isBuilt) buildInBackground(context, index);
}

/** The write does not need the build, so it must not fail because somebody has dropped the index meanwhile. */
function falseIfDropped(error: unknown): false {
  if (error instanceof KvorumError && error.code === 'conflict') return false;
  throw error;
}

/** The build is a whole run, which also finds what unaware writers have written before the registration. */
async function buildIfFirst(source: KeySource, declared: StoredIndex): Promise<boolean> {
  const { placement } = await readPlacement(source, declared);
  const index = placement.isOwn ? declared.at(placement) : await chooseCopy(source, declared, 'never');
  if (index === 'wait') return false;
  if (saysBuilt(await source.get(index.marker)) || (await hasMoreRecordsThan(0, source, index))) return false;
  const build = await beginOwnBuild(source, index, 'never');
  if (build === 'no-room') await markAsBuilt(source, index, await writeMarker(source, index));
  if (typeof build === 'string') return false;
  await runOwnBuilds(source, [build]);
  return build.isVerified;
}
