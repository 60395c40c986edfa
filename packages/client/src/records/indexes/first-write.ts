/**
 * Starts the build of an index for a writer. The first writer of a bucket waits for the build, which is short. Look-ups
 * of release 0.8 need that, because they fail once a bucket has a record and its marker does not say `built`.
 *
 * State: the check for an empty bucket that is in flight, which the writers of a client share.
 */
import { deadlineMissed, throwAsNotApplied } from '../../core/steps/errors.ts';
import { buildInBackground } from './background-builds.ts';
import { IndexBuild } from './index-build.ts';
import { IndexMemory } from './index-memory.ts';
import { KeySource } from './key-source.ts';
import { hasNoRecords, markAsBuilt, saysBuilt, writeMarker } from './markers.ts';
import { runBuilds } from './run-builds.ts';
import { awaitShared } from './shared-work.ts';
import type { StoredIndex } from './stored-index.ts';

const checks = new IndexMemory((): { running?: Promise<boolean> | undefined } => ({}));

export async function buildForWrite({ context, options }: KeySource, index: StoredIndex): Promise<void> {
  const check = checks.of(context, index);
  check.running ??= KeySource.use(context, {}, (source) => buildIfFirst(source, index))
    .catch(throwAsNotApplied)
    .finally(() => (check.running = undefined));
  const timedOut = () => deadlineMissed(`while the write prepared ${index.title}`);
  if (!(await awaitShared(context, check.running, options, timedOut))) buildInBackground(context, index);
}

/** The build is a whole run, which also finds what unaware writers have written before the registration. */
async function buildIfFirst(source: KeySource, index: StoredIndex): Promise<boolean> {
  if (saysBuilt(await source.get(index.marker)) || !(await hasNoRecords(source, index))) return false;
  const marker = await writeMarker(source, index);
  const build = await IndexBuild.begin(source, index, marker);
  if (build === undefined) await markAsBuilt(source, index, marker);
  else await runBuilds(source, [build]);
  return build?.isVerified === true;
}
