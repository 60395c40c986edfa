/**
 * Cold reads: how a read aborts instead of waiting for the disk, and how several such reads start their loads together.
 */

/** Thrown through a read that runs in `Prefetch.attempt` and needs data that is not in memory. */
export const COLD = new Error('the data is not in memory');

/**
 * Calls `read` for every item, also after one was cold, so that their loads overlap. Then throws {@link COLD} if any
 * was.
 */
export function overlap<T>(items: Iterable<T>, read: (item: T) => void): void {
  let isCold = false;
  for (const item of items) if (!isWarm(read, item)) isCold = true;
  if (isCold) throw COLD;
}

/** Calls `read`, and returns false if it was cold. The caller must throw {@link COLD} in the end. */
export function isWarm<T>(read: (item: T) => void, item: T): boolean {
  try {
    read(item);
    return true;
  } catch (error) {
    if (error !== COLD) throw error;
    return false;
  }
}
