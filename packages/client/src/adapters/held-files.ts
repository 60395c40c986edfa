/**
 * Retries a file operation that is refused because another program holds the file. Windows refuses to rename, delete or
 * overwrite a file that a virus scanner, the search indexer or a backup program has open.
 *
 * Invariant: a failed sync is never retried, because the system may have dropped the unwritten pages.
 */

/**
 * Only waiting tells a held file from a missing permission. A deleted file may stay in its folder while it is held, and
 * the folder is then not empty.
 */
const HELD_CODES = ['EPERM', 'EACCES', 'EBUSY', 'ENOTEMPTY'];
const SYNC_CALLS = ['fsync', 'fdatasync'];

const WINDOWS_WAIT_MS_MAX = 60_000;
/** For files that are safe to leave, and for other systems, where only a volume shared by Windows has held files. */
export const BRIEF_WAIT_MS_MAX = 1000;
const FIRST_PAUSE_MS = 5;
const PAUSE_MS_MAX = 100;

/** The first attempt begins before this function returns. Rejects with the last error. */
export async function retryIfHeld<Result>(
  operation: () => Result | Promise<Result>,
  waitMsMax?: number,
): Promise<Result> {
  const pauses = pausesWithin(waitMsMax);
  for (;;) {
    try {
      return await operation();
    } catch (error) {
      const pauseMs = nextPause(pauses, error);
      await new Promise((resume) => setTimeout(resume, pauseMs));
    }
  }
}

/** Blocks the thread, so a server that serves should use {@link retryIfHeld}. */
export function retryIfHeldSync<Result>(operation: () => Result, waitMsMax?: number): Result {
  const pauses = pausesWithin(waitMsMax);
  for (;;) {
    try {
      return operation();
    } catch (error) {
      blockFor(nextPause(pauses, error));
    }
  }
}

export function mayBeHeld(error: unknown): boolean {
  const { code = '', syscall = '' } = error as NodeJS.ErrnoException;
  return HELD_CODES.includes(code) && !SYNC_CALLS.includes(syscall);
}

export function blockFor(durationMs: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT)), 0, 0, durationMs);
}

function* pausesWithin(
  waitMsMax = process.platform === 'win32' ? WINDOWS_WAIT_MS_MAX : BRIEF_WAIT_MS_MAX,
): Generator<number, undefined> {
  let pauseMs = FIRST_PAUSE_MS;
  for (let waitedMs = 0; waitedMs < waitMsMax; pauseMs = Math.min(2 * pauseMs, PAUSE_MS_MAX)) {
    yield pauseMs;
    waitedMs += pauseMs;
  }
}

/** Throws the error unless the operation may be tried again. */
function nextPause(pauses: Iterator<number, undefined>, error: unknown): number {
  const pauseMs = mayBeHeld(error) ? pauses.next().value : undefined;
  if (pauseMs === undefined) throw error;
  return pauseMs;
}
