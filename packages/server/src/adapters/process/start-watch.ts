/**
 * Watches a server's start from both of its threads, because either can block.
 *
 * State: a timer in each thread, until the start is done. Invariant: silence is counted in ticks of the main thread,
 * and only while the start waits for the storage thread. So neither a long recovery nor a paused process counts as
 * silence.
 */
import { writeSync } from 'node:fs';
import type { StartProgress } from './start-progress.ts';
import { NOTICE_INTERVAL_MS } from './start-progress.ts';

export const SILENCE_MS_MAX = 5 * 60_000;

/** The lead of the main thread's timer. Its writes never block, so it goes first. */
const MAIN_LEAD_MS = 1000;
const STANDARD_ERROR = 2;

/** Writes the notices of a slow start. Calls `onSilence` if the storage thread shows no sign of life for too long. */
export function watchFromMainThread(
  progress: StartProgress,
  write: (lines: string) => void,
  onSilence: () => void,
): void {
  let signs = progress.signsOfLife('storage');
  let wasWaiting = false;
  let silentMs = 0;
  everyInterval(progress, 0, () => {
    progress.showLife('main');
    write(progress.notice());
    const isWaiting = progress.step === 'state';
    const isSilent = wasWaiting && isWaiting && progress.signsOfLife('storage') === signs;
    silentMs = isSilent ? silentMs + NOTICE_INTERVAL_MS : 0;
    signs = progress.signsOfLife('storage');
    wasWaiting = isWaiting;
    if (silentMs === SILENCE_MS_MAX) onSilence();
  });
}

/** Shows that the storage thread lives, and writes the notices while the main thread is blocked. */
export function watchFromStorageThread(progress: StartProgress): void {
  let signs = 0;
  everyInterval(progress, MAIN_LEAD_MS, () => {
    progress.showLife('storage');
    const isMainBlocked = progress.signsOfLife('main') === signs;
    signs = progress.signsOfLife('main');
    if (!isMainBlocked) return;
    try {
      // A thread's `process.stderr` passes through the main thread.
      writeSync(STANDARD_ERROR, progress.notice());
    } catch {
      // A closed or full pipe must not end the thread.
    }
  });
}

/** Calls `tick` until the start is done. The first interval counts from the start of the process. */
function everyInterval(progress: StartProgress, lagMs: number, tick: () => void): void {
  const run = (): void => {
    if (progress.step === 'done') return;
    tick();
    setTimeout(run, NOTICE_INTERVAL_MS);
  };
  setTimeout(run, Math.max(0, NOTICE_INTERVAL_MS + lagMs - 1000 * process.uptime()));
}
