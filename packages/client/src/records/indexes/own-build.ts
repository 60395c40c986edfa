/** Builds the copy of an index that belongs to the caller's function. Stateless. */
import { realTimers } from '../../adapters/system-clock.ts';
import type { Comparing } from './choose-copy.ts';
import { BUILD_REPORT_MS, chooseCopy, reportBuild } from './choose-copy.ts';
import { IndexBuild } from './index-build.ts';
import type { KeySource } from './key-source.ts';
import { writeMarker } from './markers.ts';
import type { Listeners } from './run-builds.ts';
import { runBuilds } from './run-builds.ts';
import type { StoredIndex } from './stored-index.ts';

/** Chooses the copy, and registers it. */
export async function beginOwnBuild(
  source: KeySource,
  declared: StoredIndex,
  comparing: Comparing,
): Promise<IndexBuild | 'wait' | 'no-room'> {
  const index = await chooseCopy(source, declared, comparing);
  if (index === 'wait') return index;
  const build = await IndexBuild.begin(source, index, await writeMarker(source, index));
  if (build === undefined) return 'no-room';
  return build.since === index.placement.since || (await reportBuild(source, index, build.since)) ? build : 'wait';
}

/** Like `runBuilds`, and reports the builds meanwhile, so that functions which may be equal wait for them. */
export async function runOwnBuilds(
  source: KeySource,
  builds: readonly IndexBuild[],
  listeners?: Listeners,
): Promise<number> {
  const report = (): void => {
    for (const { index, since, isVerified } of builds)
      if (!isVerified) reportBuild(source, index, since).catch(() => undefined);
    timer = realTimers.setTimeout(report, BUILD_REPORT_MS);
    timer.unref();
  };
  let timer = realTimers.setTimeout(report, BUILD_REPORT_MS);
  timer.unref();
  try {
    return await runBuilds(source, builds, listeners);
  } finally {
    timer.close();
  }
}
