/** Distinguishes a wait that the reader notices from one that is too short to mention. */
import { useLayoutEffect, useState } from 'preact/hooks';

/** A status for a shorter wait would flicker at every step, and interrupt a screen reader. */
const NOTICEABLE_MS = 200;

/** Returns whether `isWaiting` has been true for a noticeable time without a break. */
export function useSlowWait(isWaiting: boolean): boolean {
  const [isSlow, setSlow] = useState(false);
  useLayoutEffect(() => {
    if (!isWaiting) return undefined;
    const timer = setTimeout(() => setSlow(true), NOTICEABLE_MS);
    return () => {
      clearTimeout(timer);
      setSlow(false);
    };
  }, [isWaiting]);
  return isWaiting && isSlow;
}
